package main

// cookie is sent with each request of the scenarios that compare scripts.
const cookie = "theme=dark; group=test"

// keepHeap is set for njs, which allocates a VM for each request. Without it, glibc keeps returning that
// memory to the kernel and fetching it again, and the benchmark would count this against njs.
const keepHeap = "MALLOC_TRIM_THRESHOLD_=67108864"

// A task is what Outrider, nginx with njs and HAProxy with Lua each do by a script.
type task struct {
	title      string
	documented bool        // in the manual
	versions   []contender // in that order; some tasks have only the first
}

func tasks() []task {
	return []task{
		{"no script", true, []contender{outrider(), nginx(), haproxy()}},
		{"short script", true, []contender{scripted(), njs(), lua()}},
		{"a loop over four prefixes", false, versionsOf("loop", variant{})},
		{"short script that sets two headers", false, versionsOf("headers", variant{})[:1]},
		{"longer script", true, versionsOf("typical", variant{Edits: true})},
		{"longer script that builds objects", true, []contender{buildingObjects()}},
	}
}

// versionsOf returns the three proxies, each with its version of a script in configs.
func versionsOf(name string, v variant) []contender {
	const folder = "integration/measure/bench/configs/"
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

// buildingObjects returns Outrider with a script that builds a URL and a decision object in each call.
func buildingObjects() contender { return versionsOf("typical-objects", variant{Edits: true})[0] }

// scriptContenders returns all versions of the tasks.
func scriptContenders(of []task) (all []contender) {
	for _, t := range of {
		all = append(all, t.versions...)
	}
	return all
}

// scripts returns the scenarios that compare scripts, under everyday and under full load.
func scripts() []scenario {
	const rate = 2000
	atRate := busyService(scenario{
		name: "r2000scripts", title: "Scripts, 2,000 requests a second", rate: rate,
		everyday: true, unpinned: true, delay: appDelay, conduct: (*bench).spendDay, view: everydayView(rate),
	})
	atRate.contenders = scriptContenders(tasks())
	return []scenario{
		atRate,
		{name: "c32scripts", title: "Scripts, 32 connections, nothing pinned", cookie: cookie, contenders: scriptContenders(tasks()), unpinned: true},
	}
}
