package main

// cookie is sent with each request of the scenarios that compare scripts.
const cookie = "theme=dark; group=test"

// keepHeap is set for njs, which allocates a VM for each request. Without it, glibc keeps returning that
// memory to the kernel and fetching it again, and the benchmark would count this against njs.
const keepHeap = "MALLOC_TRIM_THRESHOLD_=67108864"

// A task is what Outrider, nginx with njs and HAProxy with Lua each do by a script.
type task struct {
	title      string
	documented bool        // in the README and the manual
	versions   []contender // in that order; some tasks have only the first
}

func tasks() []task {
	const folder = "integration/measure/bench/configs/"
	versions := func(name string, v variant) []contender {
		all := []contender{
			withScript(outrider(), "outrider+"+name, "Outrider, "+name, folder+name+".js"),
			withScript(nginx(), "njs+"+name, "nginx + njs, "+name, folder+name+".nginx.js"),
			withScript(haproxy(), "lua+"+name, "HAProxy + Lua, "+name, folder+name+".lua"),
		}
		for i := range all {
			all[i].variant = v
		}
		return all
	}
	return []task{
		{"short script", true, []contender{scripted(), njs(), lua()}},
		{"a loop over four prefixes", false, versions("loop", variant{})},
		{"longer script", true, versions("typical", variant{Edits: true})},
		{"longer script that builds objects", true, versions("typical-objects", variant{Edits: true})[:1]},
	}
}

// scriptContenders returns all versions of the tasks, and HAProxy without a script as their baseline.
func scriptContenders(of []task) []contender {
	all := []contender{haproxy()}
	for _, t := range of {
		all = append(all, t.versions...)
	}
	return all
}

// scripts returns the scenarios that compare scripts, under everyday and under full load.
func scripts() []scenario {
	const rate = 300
	return []scenario{
		{
			name: "r300scripts", title: "Scripts, 300 requests a second", rate: rate, cookie: cookie, contenders: scriptContenders(tasks()),
			everyday: true, unpinned: true, delay: appDelay, conduct: (*bench).spendDay, view: everydayView(rate),
		},
		{name: "c32scripts", title: "Scripts, 32 connections, nothing pinned", cookie: cookie, contenders: scriptContenders(tasks()), unpinned: true},
	}
}
