package scripting

import (
	"strings"
	"testing"
)

func TestAnEmptiedQueryStaysEmptyUnlessTheCopyHadAnotherPurpose(t *testing.T) {
	const (
		deletes = "url.searchParams.delete('key'); "
		whole   = "return { cluster: 'one', path: url.pathname + url.search"
		bare    = "return { cluster: 'one', path: req.path"
	)
	for dropped, bodies := range map[bool][]string{
		true: {
			deletes + whole + " }",
			deletes + whole + ", hashKey: req.path }",
			"url.search = ''; " + whole + " }",
			"url.search = ''; return { cluster: 'one', path: url.pathname }",
			"url.search = new URLSearchParams([...req.query].filter(([name]) => name !== 'key')); " + whole + " }",
			deletes + bare + " + (url.searchParams.size ? '?' + url.searchParams : '') }",
			deletes + "return { cluster: 'one', path: url.href.slice(url.origin.length) }",
			deletes + "if (!url.search) " + bare + " }; " + whole + " }",
			deletes + "ctx.ask('two', { headers: { 'X-Url': url.href } }); " + whole + " }",
			deletes + "ctx.ask('two', { body: btoa(url.href), method: 'POST' }); " + whole + " }",
			"const q = new URLSearchParams([...req.query]); q.delete('key'); const s = q.toString(); " + bare + " + (s ? '?' + s : '') }",
		},
		false: {
			bare + " }",
			whole + ".slice(0, 0) }",
			"url.searchParams.delete('other'); " + bare + " }",
			"new URL('http://a/?other=1').searchParams.delete('other'); " + bare + " }",
			deletes + bare + ", hashKey: url.pathname + url.search }",
			deletes + bare + ", limit: { rate: '1/s', key: url.search } }",
			deletes + bare + ", responseHeaders: { Link: `<${url}>` } }",
			deletes + "if (url.searchParams.size) return { respond: { status: 400 } }; " + bare + " }",
			deletes + "ctx.ask('two', { path: '/?u=' + encodeURIComponent(url) }); " + bare + " }",
			"url.search = ''; console.log(url.href); " + bare + " }",
		},
	} {
		for _, body := range bodies {
			var asked []Question
			s := load(t, route("const url = new URL(req.url); "+body), oneWorker, withAnswers(&asked))
			d := s.Route(get("/report?key=k1"))
			if d.Path != "/report" || d.DropsQuery != dropped || len(asked) > 1 || strings.Contains(wholeOf(d)+s.messages(), queryPlaceholder) {
				t.Errorf("%s: %s after %v\n%s", body, wholeOf(d), asked, s.messages())
			}
			if d := s.Route(get("/report")); d.DropsQuery {
				t.Errorf("%s: the next request drops its query", body)
			}
		}
	}
}

func TestEachReactionKeepsItsOwnQueryEmpty(t *testing.T) {
	d := load(t, route(`const url = new URL(req.url); url.searchParams.delete('key');
		return { cluster: 'one', path: req.path, on: { 503: { cluster: 'two', path: url.pathname + url.search } } }`)).Route(get("/report?key=k1"))
	if next, _ := d.React(503); d.DropsQuery || !next.DropsQuery {
		t.Error(wholeOf(d))
	}
}
