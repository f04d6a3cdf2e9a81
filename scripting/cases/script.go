package cases

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"

	"outrider/scripting"
	"outrider/scripting/bundle"
)

// script runs a test file in JavaScript or TypeScript, in its own runtime.
func (r *runner) script(ctx context.Context, file string) error {
	tests, err := bundle.Build(file, bundle.Options{Imports: r.subject.Imports, Tests: true})
	if err != nil {
		return err
	}
	r.report.Files = append(r.report.Files, tests.Files...)
	b, err := NewHarness(r.subject)
	if err != nil {
		return fmt.Errorf("the script was loaded once, but cannot be loaded again: %w", err)
	}
	defer b.Close()
	b.console.take()
	before := len(r.report.Cases)
	err = b.script.RunTests(ctx, tests.Source, testHost{r}, func(t scripting.TestResult) {
		at := Position{filepath.Join(filepath.Dir(file), cmp.Or(t.File, filepath.Base(file))), t.Line, t.Column}
		result := Result{Position: at, Name: t.Name, Console: b.console.take(), Took: t.Took}
		if f := t.Failure; f != nil {
			result.Failures = []Failure{{cmp.Or(f.Check, "exception"), f.Expected, f.Got}}
		}
		r.record(result)
		r.reached = append(r.reached, t.Reached...)
	})
	b.reportWarnings(r.report)
	switch {
	case err != nil:
		return err
	case len(r.report.Cases) == before:
		return fmt.Errorf("%s contains no tests; start with: test('a name', () => expect(route(request('GET /'))).toBe('%s'))", file, anyName(r.subject.Clusters))
	}
	return nil
}

// A testHost creates the requests and clusters for tests in JavaScript. It implements
// [scripting.TestHost].
type testHost struct{ runner *runner }

// Request implements [scripting.TestHost].
func (t testHost) Request(r scripting.TestRequest) (scripting.LiveRequest, error) {
	s := RequestSpec{Line: r.Line, Host: r.Host, IP: r.IP, ID: r.ID, Listener: r.Listener, Peer: r.Peer, Subject: r.Subject, AltNames: r.AltNames, Body: r.Body, Tokens: r.Tokens}
	for _, h := range r.Headers {
		s.Headers = append(s.Headers, Header{h[0], h[1]})
	}
	request, err := NewRequest(s)
	if err != nil {
		return nil, err
	}
	t.runner.configure(request)
	return request, nil
}

// Clusters implements [scripting.TestHost].
func (t testHost) Clusters(down []string) (scripting.Clusters, error) {
	simulated := NewSimulatedClusters(t.runner.subject.Clusters)
	for _, what := range down {
		if err := simulated.TakeDown(what); err != nil {
			return nil, err
		}
	}
	return simulated, nil
}
