package rollout_test

import (
	"testing"

	"outrider/scripting"
	"outrider/sidecar/rollout"
)

func TestReloadWarnsIfPathInRefusesManyRequestsThatWereServed(t *testing.T) {
	t.Parallel()
	serve := func(n int, path string) step {
		return func(d *deployment) {
			for range n {
				d.serve(1, path)
			}
		}
	}
	warns := func(says string) step { return func(d *deployment) { d.expectResult(d.Status().ReloadWarning, says) } }
	before, after := refuseIf("req.path.startsWith('/orders') && key"), refuseIf("req.pathIn('/orders') && key")
	play(t, map[string][]step{
		"many": {
			before, starts(""), serve(9, "/orders.json"), serve(1, "/orders/7"), after, reloads(""),
			warns(`9 of the last 10 requests with 400`), warns(`one of them is "/orders.json"`), logs(1, "would answer"), gets("/orders.json", "", "400"),
			refuseIf("req.pathIn('/orders', '/orders.json') && key"), reloads(""), warns(""), gets("/orders.json", "", "one"),
		},
		"two": {before, starts(""), serve(2, "/orders.json"), after, reloads(""), warns("")},
		"a small share": {
			func(d *deployment) { d.with.Record = 1000 }, before, starts(""), serve(3, "/orders.php"), serve(400, "/"), after, reloads(""), warns(""),
		},
		"refused before": {refuseIf("req.path !== '/'"), starts(""), serve(9, "/orders.json"), after, reloads(""), warns("")},
	})
}

func TestVersionThatReadsTheTextOfAResponseNeitherFailsNorMovesRecordedRequests(t *testing.T) {
	t.Parallel()
	asking := func(condition string) string {
		return "function route(req, ctx) { const r = ctx.ask('two'); if (!(" + condition + ")) throw new Error('nonsense'); return 'one'; }"
	}
	s := open(t, asking("r.status === 200"), func(with *setup) {
		with.settings.MaxMoved = 0
		with.config.Ask = func(scripting.LiveRequest, scripting.Question) (string, *scripting.Respond) {
			return scripting.NewAnswerWithBody(200, nil, []byte("yes")), nil
		}
	})
	for range 10 {
		s.decides("/")
	}
	for _, condition := range []string{"r.text === 'yes'", "r.status < 300"} { // the second is compared with the first
		s.write(asking(condition))
		must(t, s.Update(rollout.Manual))
	}
}
