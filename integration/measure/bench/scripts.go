package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// cookie is sent with each request of the scenarios that compare scripts.
const cookie = "theme=dark; group=test"

// A task is what Outrider, nginx with njs and HAProxy with Lua each do by a script.
type task struct {
	title    string
	quoted   bool         // in the README
	versions [3]contender // in that order
}

func tasks() []task {
	const folder = "integration/measure/bench/configs/"
	versions := func(name string, v variant) [3]contender {
		all := [3]contender{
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
		{"the default rule", true, [3]contender{scripted(), njs(), lua()}},
		{"a loop over four prefixes", false, versions("loop", variant{})},
		{"a URL, three patterns, a cookie, two headers", true, versions("typical", variant{Edits: true})},
	}
}

// scriptContenders returns all versions of all tasks, and HAProxy without a script as their baseline.
func scriptContenders() []contender {
	all := []contender{haproxy()}
	for _, t := range tasks() {
		all = append(all, t.versions[:]...)
	}
	return all
}

// scripts returns the scenarios that compare scripts, under everyday and under full load.
func scripts() []scenario {
	const rate = 300
	return []scenario{
		{
			name: "r300scripts", title: "Scripts, 300 requests a second", rate: rate, cookie: cookie, contenders: scriptContenders(),
			everyday: true, unpinned: true, delay: appDelay, conduct: (*bench).spendDay, view: everydayView(rate),
		},
		{name: "c32scripts", title: "Scripts, 32 connections, nothing pinned", cookie: cookie, contenders: scriptContenders(), unpinned: true},
	}
}

// scriptTables returns the table of scripts for docs/measurements.md, and the shorter one for the README. They
// are empty unless both scenarios have run with all contenders.
func scriptTables(findings []finding) (manual, readme string) {
	var loads []finding
	for _, s := range scripts() {
		i := slices.IndexFunc(findings, func(f finding) bool { return f.stage.name == s.name })
		if i < 0 || slices.ContainsFunc(s.contenders, func(c contender) bool { return indexOf(findings[i].stage.entries, c.name) < 0 }) {
			return "", ""
		}
		loads = append(loads, findings[i])
	}
	calm, full := loads[0], loads[1]
	var long, short strings.Builder
	writeRow(&long, []string{"script", "proxy", "300/s: µs", "millicores", "× HAProxy", "full load: µs", "× HAProxy"})
	long.WriteString("|---|---|--:|--:|--:|--:|--:|\n")
	writeRow(&short, []string{"script", "proxy", "300 requests/s: µs per request", "millicores", "full load: µs per request"})
	short.WriteString("|---|---|--:|--:|--:|\n")
	row := func(script, proxy string, c contender, quoted bool) {
		each, cores, loaded := calm.median(c, cpuOf), calm.median(c, calm.stage.view.figure), full.median(c, cpuOf)
		writeRow(&long, []string{script, proxy, each, cores, calm.toHAProxy(c), loaded, full.toHAProxy(c)})
		if quoted {
			writeRow(&short, []string{script, proxy, each, cores, loaded})
		}
	}
	row("none", "HAProxy", haproxy(), true)
	for _, t := range tasks() {
		row(t.title, "Outrider", t.versions[0], t.quoted)
		row("", "nginx with njs", t.versions[1], t.quoted)
		row("", "HAProxy with Lua", t.versions[2], t.quoted)
	}
	return long.String(), short.String()
}

func (f finding) roundsOf(c contender) []measurement { return f.all[indexOf(f.stage.entries, c.name)] }

func (f finding) median(c contender, figure func(measurement) float64) string {
	return whole(spreadOf(each(f.roundsOf(c), figure)).median)
}

func (f finding) toHAProxy(c contender) string {
	return f.stage.view.multiple(f.roundsOf(c), f.roundsOf(haproxy()))
}

// The marks between which a document has a table of scripts.
const (
	beginMark = "<!-- measured: scripts -->\n"
	endMark   = "<!-- end -->\n"
)

func (b *bench) writeDocs(findings []finding) error {
	manual, readme := scriptTables(findings)
	if manual == "" {
		return errors.New("the tables need the scenarios r300scripts and c32scripts, with all their contenders")
	}
	manual += fmt.Sprintf("\nMeasured on %s, in %d rounds of %v.\n", time.Now().Format(time.DateOnly), b.rounds, b.duration)
	return errors.Join(
		replaceTable(filepath.Join(b.shop.root, "docs", "measurements.md"), manual),
		replaceTable(filepath.Join(b.shop.root, "README.md"), readme),
	)
}

// replaceTable replaces the marked part of a document.
func replaceTable(file, table string) error {
	was, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	head, rest, begins := strings.Cut(string(was), beginMark)
	_, tail, ends := strings.Cut(rest, endMark)
	if !begins || !ends {
		return fmt.Errorf("%s has no part between %q and %q", file, strings.TrimSpace(beginMark), strings.TrimSpace(endMark))
	}
	return os.WriteFile(file, []byte(head+beginMark+table+endMark+tail), 0o644)
}
