package scripting

import "testing"

func TestLiteralsThatAPropertyCannotMatchCauseWarnings(t *testing.T) {
	for test, want := range map[string]string{
		"[»'198.51.100.0/24'].includes(req.ip)":          "write req.ipIn('198.51.100.0/24')",
		"req.ip !== »'10.1.2.3/8'":                       "write req.ipIn('10.0.0.0/8')",
		"new Set(['::1', »'2001:db8::/32']).has(req.ip)": "write req.ipIn('2001:db8::/32')",
		"req.ip.startsWith(»'192.168.*')":                "write req.ipIn('192.168.0.0/16')",
		"req.ip === »'10.0.0.1-10.0.0.9'":                "use req.ipIn with CIDR ranges",
		"req.ip === »'2001:0DB8:0::1'":                   "write '2001:db8::1'",
		"req.ip === »'::ffff:10.0.0.1'":                  "write '10.0.0.1'",
		"req.ip.startsWith(»'2001:DB8:')":                "write '2001:db8:'",

		"req.host === »'Admin.Example.com'":                                  "lower case: write 'admin.example.com'",
		"req.host.toLowerCase().endsWith(»'.Example.com')":                   "write '.example.com'",
		"»'admin.example.com:8443' == req.host":                              "no port: write 'admin.example.com'",
		"req.host.startsWith(»'localhost:')":                                 "write 'localhost'",
		"req.host === »'[::1]:8443'":                                         "write '[::1]'",
		"req.host === »'admin.example.'":                                     "no final dot: write 'admin.example'",
		"req.host.endsWith(»'.internal.')":                                   "no final dot: write '.internal'",
		"req.origin === »'http://a.example.:81'":                             "without its final dot",
		"[»'a.example.'].includes(req.headers.get('Host'))":                  "without its final dot",
		"req.headers.host.endsWith(»'.internal.')":                           "without its final dot",
		"req.host === »'::1'":                                                "write '[::1]'",
		"req.host.endsWith(»':8443')":                                        "no port: use req.listener",
		"req.host === »'https://example.com/'":                               "write 'example.com'",
		"req.host === »'*.example.com'":                                      "write req.host.endsWith('.example.com')",
		"({ 'a.com': 1, »'B.com': 2, Default: 3 })[req.host]":                "write 'b.com'",
		"req.host in { »'a.com:80': 1 }":                                     "write 'a.com'",
		"(({ host }) => { switch (host) { case »'A.com': return 1 } })(req)": "write 'a.com'",
		"[{ host: »'A.com', to: 'B' }].some((r) => r.host === req.host)":     "write 'a.com'",

		"req.path.startsWith(»'/admin/*')":                               "write '/admin/', with startsWith",
		"['/admin', »'/admin/**'].includes(req.cleanPath)":               "write '/admin/', with startsWith",
		"[»'/admin*'].some((p) => req.path.toLowerCase().startsWith(p))": "write '/admin', with startsWith",
		"new PrefixMap({ »'/api/*': 1 }).get(req.cleanPath)":             "write '/api/'",
		"req.path.endsWith(»'*.php')":                                    "write endsWith('.php')",
		"req.path === »'/users/*/keys'":                                  "use a regular expression",
		"req.cleanPath === »'/search?debug=1'":                           "write '/search', and test req.query",
		"req.path.includes(»'?debug')":                                   "no query: use req.query",
	} {
		expectWarning(t, route("if ("+test+") "+deny+" return 'one'"), want)
	}
}

func TestOrdinaryComparisonsCauseNoWarning(t *testing.T) {
	for _, test := range []string{
		"['10.0.0.1', '::1', 'unix', 'localhost', ''].includes(req.ip)",
		"['127.0.0.1', '::ffff:127.0.0.1'].includes(req.ip)",
		"req.ip.startsWith('10.') || req.ip.startsWith('2001:db8::0') || req.ip.includes(':')",
		"['10.0.0.0/8', '::1'].some((a) => (a.includes('/') ? a.split('/')[0] < req.ip : a === req.ip))",

		"['a.com', '[::1]', 'xn--caf-dma.fr', '*', ''].includes(req.host) || req.host.includes(':') || req.host.includes('::1')",
		"['a.com', 'a.com.'].includes(req.host) || req.host.startsWith('api.eu.')",
		"req.host.endsWith('.internal') || req.host.endsWith('.internal.')",
		"req.host.endsWith('.') || req.host.includes('.internal.')",
		"req.origin === 'http://a.example' || req.query.get('host') === 'a.example.' || req.headers.get('origin') === 'http://a.example.'",
		"['localhost', 'localhost:3000'].includes(req.host)",
		"req.host.toUpperCase() === 'A.COM' || req.headers.get('host') === 'a.com:80' || req.json?.host === 'A.com'",
		"['A.com'].some((h) => h.toLowerCase() === req.host)",
		"'https://a.com:8443'.includes(req.host) || /^[Aa]\\.com$/.test(req.host)",
		"['*.a.com', 'b.com'].some((h) => (h[0] === '*' ? req.host.endsWith(h.slice(1)) : req.host === h))",
		"((sites) => sites[req.host] ?? sites[req.host.replace(/^[^.]+/, '*')])({ '*.a.com': 1 })",
		"((hosts) => hosts.includes(req.host) || hosts.includes(req.headers.get('host')))(['a.com:81'])",
		"({ 'a.com': 'http://B.com:80' })[req.host]",

		"req.path === '*' || req.path.includes('/*') || req.path.includes('/**/') || req.path.includes('*')",
		"req.path.match('/admin/*') || /^\\/a\\/?.*$/.test(req.path) || req.url.includes('/a?b')",
		"['/a/*', '/b'].some((p) => (p.endsWith('/*') ? req.path.startsWith(p.slice(0, -1)) : req.path === p))",
		"['/a/?'].some((p) => req.path === p || req.path.match(p))",
		"['/*'].some((p) => p === '/*' || p === req.path)",
		"new Map([['/old', '/new?from=old']]).get(req.path)",
	} {
		expectWarning(t, route("if ("+test+") "+deny+" return 'one'"), "")
	}
}

func TestAFormatForTheConsoleCausesAWarning(t *testing.T) {
	for call, want := range map[string]string{
		"console.log(»'user %s', req.ip)":      "does not replace %s",
		"console.warn(»'%d of all', 1)":        "does not replace %d",
		"console.log('100%done, 5 %', req.ip)": "",
		"console.log('a literal %s')":          "",
	} {
		expectWarning(t, route(call+"; return 'one'"), want)
	}
}

func TestAChangeOfAPrototypeThatMayBeBypassedCausesAWarning(t *testing.T) {
	for change, want := range map[string]string{
		"»URL.prototype.toString = () => ''":                               "may ignore this change of its toString",
		"Object.defineProperty(URL.prototype, »'pathname', { value: '' })": "may ignore this change of its pathname",
		"»Object.prototype.timeout = '1s'":                                 "may not inherit timeout",
		"»Object.prototype['rule'] = 'a'":                                  "may not inherit rule",
		"Object.assign(Object.prototype, { own: 1, »hashKey: 'a' })":       "may not inherit hashKey",
		"URL.prototype.isAPI = () => true; Object.prototype.host = 1":      "",
		"class URL {}; URL.prototype.toString = () => ''":                  "",
	} {
		expectWarning(t, route(change+"; return 'one'"), want)
	}
}

func TestAFinalDotIsFoundThroughAVariable(t *testing.T) {
	for _, code := range []string{
		"const host = req.headers.get('host'); if (host === »'a.example.')",
		"const { origin } = req; if (origin === »'http://a.example.')",
	} {
		expectWarning(t, route(code+" return 'two'; return 'one'"), "without its final dot")
	}
}
