//go:build integration

package scripts

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"pgregory.net/rapid"
)

// An exchange is a request, the response to its subrequest, and what the proxy has responded.
type exchange struct {
	Line    string      `json:"line"`
	Headers http.Header `json:"headers"`
	Body    string      `json:"body"`
	Reply   reply       `json:"reply"`

	Status int    `json:"status"`
	Seen   string `json:"seen"`
	digest string
}

type reply struct {
	Status  int         `json:"status"`
	Headers http.Header `json:"headers"`
	Text    string      `json:"text"`
}

// reportingRoute continues the script report with the body, the clusters and subrequests. It leaves out what the
// proxy and a server make up: an id, and headers such as Date.
const reportingRoute = `
const post = (body) => ({ method: 'post', body });
const subrequests = [undefined, null, {}, '/x', [], { json: {} }, { method: 'head' }, { method: 'A B' }, { method: null, path: null, headers: null, body: null },
  ...['', '?a', '/é', 'x', '/a b', '/#', 7].map((path) => ({ path })), { body: '' }, { method: 'HEAD', body: 'x' },
  ...['x', {}, 7, new URLSearchParams('a=b'), 'é'.repeat(32768), 'é'.repeat(32769)].map(post),
  ...['é', 7, null, undefined, new URL('https://a.example'), true, NaN, ['a'], {}, 'a\nb'].map((value) => ({ headers: { 'X-A': value } })),
  ...[{ 'X A': 'b' }, new Map([['X-A', 'b']]), new Map([['X-A', {}]]), [['X-A', 'b']], 'X-A: b'].map((headers) => ({ headers }))];
const answer = ({ status, json, text, headers }) => [status, json, text, headers['X-User'], 'X-USER' in headers, headers.has('x-user'),
  headers.get('set-cookie'), headers.getSetCookie(), Object.keys(headers).filter((name) => /user|cookie/i.test(name)).sort(),
  [...headers, ...visited(headers)].filter(([name]) => /user|cookie/i.test(name)).sort()];
const visited = (headers, all = []) => (headers.forEach((value, name, self) => all.push([name, value, self === headers])), all);
const sorted = (object) => object && Object.entries(object).sort();
export default (req, ctx) => {
  const seed = Number(req.headers.get('x-seed'));
  const content = [() => null, () => req.json, () => sorted(req.form), () => req.rawBody.toString('hex')][seed % 7 % 4]();
  const gone = ctx.ask('gone', { headers: { ...req.headers } });
  const body = JSON.stringify([content, tried(() => answer(ctx.ask('auth', subrequests[seed % subrequests.length]))), req.peer,
    [gone.status, gone.json, gone.text.split('\n')[0], gone.headers['Content-Type']], sorted(ctx.clusters),
    JSON.parse(seen(req, ctx)).map((value) => (/^[0-9a-f]{16}$/.test(value) ? 'test' : value))]);
  return { respond: { headers: { 'X-Digest': ctx.hash(body) }, body } };
};`

func drawExchange(seed int) exchange {
	large := strings.Repeat("n", 3000)
	bodies := rapid.SampledFrom([]string{"", "text", `{"a":[1,"é"]}`, " [1]", "{", "7", "b=1&a=%C3%A9+x&b=2", large, `["` + large + `"]`})
	return rapid.Custom(func(t *rapid.T) exchange {
		add := func(to http.Header, name string, most int, choices ...string) {
			for _, value := range rapid.SliceOfN(rapid.SampledFrom(choices), 0, most).Draw(t, name) {
				to.Add(name, value)
			}
		}
		s := requestSketches().Draw(t, "sketch")
		x := exchange{
			Line: rapid.SampledFrom([]string{"GET", "POST", "PURGE"}).Draw(t, "method") + strings.TrimPrefix(s.Line, "GET"), Body: bodies.Draw(t, "body"),
			Reply: reply{rapid.SampledFrom([]int{200, 302, 401}).Draw(t, "status"), http.Header{}, bodies.Draw(t, "text")},
		}
		x.Headers = http.Header{"Host": {cmp.Or(s.Host, "localhost")}, "Content-Length": {strconv.Itoa(len(x.Body))}, "X-Seed": {strconv.Itoa(seed)}}
		add(x.Headers, "Cookie", 3, "user=ann", s.Headers["Cookie"])
		add(x.Headers, "X-A", 2, " padded\t", s.Headers["X-A"])
		add(x.Headers, "X-Request-Id", 2, "mine", "", "a b", "é", strings.Repeat("x", 128), strings.Repeat("x", 129))
		add(x.Headers, "Content-Type", 1, "application/x-www-form-urlencoded; charset=UTF-8", "application/json")
		add(x.Reply.Headers, "X-User", 2, "ann", "zoé")
		add(x.Reply.Headers, "Set-Cookie", 2, "a=1; Expires=Mon, 4 Jan", "b=2")
		return x
	}).Example(seed)
}

// fields returns the lines of the request's head: Host, and then the others in the order of JSON.
func (x *exchange) fields() []string {
	lines := []string{"Host: " + x.Headers.Get("Host")}
	for _, name := range slices.Sorted(maps.Keys(x.Headers)) {
		for _, value := range x.Headers[name] {
			if name != "Host" {
				lines = append(lines, name+": "+value)
			}
		}
	}
	return lines
}
