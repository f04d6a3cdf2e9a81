//go:build integration

package outbound

import (
	"net/http"
	"strings"
	"testing"
)

// ownOptions is the output of the suite if both the sidecar and the app's options are in force.
const ownOptions = "through the sidecar, own options\n"

// withSuite adds a Node program named suite that calls an intercepted host, and npm scripts that start it.
// The app trusts the mock, so that a call which bypasses the sidecar succeeds, as it would with a real service.
func (p *project) withSuite(host string) {
	p.t.Helper()
	p.mock(host, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Outrider-Via") != "" {
			w.Write([]byte("through the sidecar"))
		}
	}))
	p.cluster("api", host, "intercept: true")
	p.configure(onlyClusters)
	p.env = append(p.env, "NODE_EXTRA_CA_CERTS=mocks.pem", "npm_config_update_notifier=false")
	p.write("suite", "#!/usr/bin/env node\nfetch('https://"+host+"/').then((r) => r.text()).then((t) => console.log(`${t}, ${globalThis.options}`));")
	p.write("own.cjs", "globalThis.options = 'own options';")
	p.write("test.env", "NODE_OPTIONS=--no-such-option\nexport NODE_OPTIONS=\"--require ./own.cjs\" # the last one counts\n")
	p.write("package.json", `{ "scripts": { "test": "NODE_OPTIONS='--require ./own.cjs' ./suite" } }`)
	p.output("chmod", "+x", "suite")
}

func TestNodeUsesTheSidecarIfACommandReplacesItsOptions(t *testing.T) {
	p := newProject(t)
	p.withSuite("scripts.node.example")
	p.output("mkdir", `a "b"`, "manager")
	p.write("manager/node", "#!/bin/sh\nPATH=$(echo \"$PATH\" | sed 's|[^:]*/manager:||') exec node \"$@\"") // as asdf finds the system's version
	p.output("chmod", "+x", "manager/node")
	p.env = append(p.env, "TMPDIR="+p.folder+`/a "b"`, "PATH="+p.folder+"/manager:/usr/bin:/bin")
	for _, command := range [][]string{
		{"npm", "test", "--silent"},
		{"sh", "-c", "NODE_OPTIONS='-r ./own.cjs' node suite"},
		{"node", "--env-file=test.env", "suite"},
	} {
		if got := p.run(command...); got != ownOptions {
			t.Errorf("%q: %s", command, got)
		}
	}
}

func TestTheChildrenOfNodeUseTheSidecar(t *testing.T) {
	p := newProject(t)
	p.withSuite("children.node.example")
	want := strings.Join([]string{"as cross-env does", "execPath", "fork", "shell", "no other variable", "env file", "worker", ""}, ": "+ownOptions) +
		"messages: arrive\nanother program: ONLY=this\n"
	if got := p.run("/usr/bin/node", source(t, "testdata/node/children.cjs")); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}

func TestTheShimPassesEveryVariableOn(t *testing.T) {
	p := newProject(t)
	p.configure(onlyClusters)
	const value = "it's $(false)\n\"\\ \xff"
	p.env = append(p.env, "log.level="+value)
	if got := p.run("node", "-p", "process.env['log.level']"); got != strings.ToValidUTF8(value, "\ufffd")+"\n" {
		t.Errorf("%q", got)
	}
}

func TestOptionsThatCannotBeCombinedAreReported(t *testing.T) {
	p := newProject(t)
	p.withSuite("reported.node.example")
	for command, want := range map[string]string{
		"/usr/bin/node --env-file=test.env suite":          "Node ignores NODE_OPTIONS=--require ./own.cjs from --env-file",
		`chmod -x "$(command -v node)"; npm test --silent`: "a command replaces NODE_OPTIONS, so its calls bypass the sidecar",
	} {
		if got := p.run("sh", "-c", "exec 2>&1; "+command); !strings.Contains(got, want) {
			t.Errorf("%s: %s", command, got)
		}
	}
}
