package scripting

import (
	"strings"
	"testing"
)

func TestMapThatLimitsClientsGetsTheWarningAboutCounters(t *testing.T) {
	const top = "const m = new Map(), refuse = (status) => ({ respond: { status } }); function hit(ip) { m.set(ip, 1) } hit('');"
	for code, warns := range map[string]bool{
		"m.set(req.ip, 1); const no = { status: 429 }; return { cluster: 'one', limit: { rate: '1/s', respond: no } }":                             false,
		"m.set(req.ip, 1); const many = 429, limit = { rate: '1/s', respond: { status: many } }; return { cluster: 'one', limit }":                 false,
		"m.set(req.ip, 1); function no() { return { status: 429 } } return { cluster: 'one', limit: { rate: '1/s', respond: no() } }":              false,
		"m.set(req.ip, 1); const respond = { status: 429 }; return m.size > 5 ? { respond } : { cluster: 'one', limit: { rate: '1/s', respond } }": true,

		"m.set(req.ip, 1); const many = 429; return refuse(many)":                                       true,
		"m.set(req.ip, 1); return { cluster: 'one', limit: { rate: '1/s', respond: { status: 429 } } }": false,
		"m.set(req.ip, 1); m.set('', 1); return { respond: { status: 429 } }":                           true,
		"hit(req.ip); return refuse(m.size > 5 ? 429 : 200)":                                            true,
		"m.set(req.ip, 1); return 'one'":                                                                false,
		"m.set(req.ip, 1); return { cluster: 'one', on: { 429: 'two' } }":                               false,
		"m.set(req.ip, 1); return ctx.ask('two').status === 429 ? 'one' : 'two'":                        false,
		"const own = new Map(); own.set(1, 2); return m.has(req.ip) ? refuse(429) : 'one'":              false,
	} {
		log := load(t, top+"function route(req, ctx) { "+code+" }").messages()
		if (strings.Count(log, "outlives the request") == 1 && strings.Contains(log, "`limit`")) != warns {
			t.Errorf("%s: want a warning: %v; logged %s", code, warns, log)
		}
	}
}
