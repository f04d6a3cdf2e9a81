package main

import (
	"io"
	"strings"
	"testing"
	"time"
)

func TestOverviewComparesOutriderWithHAProxyInEachRound(t *testing.T) {
	stage := &bench{scenario: named(t, "r300"), entries: []entry{{contender: scripted()}, {contender: haproxy()}}}
	ours := measurement{millicores: 30, wakeups: 900, added50: 150 * time.Microsecond, private: 9 << 20}
	theirs := measurement{millicores: 20, wakeups: 600, added50: 100 * time.Microsecond, private: 4 << 20}
	got := overview([]finding{{stage: stage, all: results{{ours}, {theirs}}}})
	const want = "| 300 requests a second (`r300`) | 1.50 (1.50 to 1.50) | 30.0 / 20.0 | 900 / 600 | 150 / 100 | 9.0 / 4.0 |\n"
	if !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwant the line\n%s", got, want)
	}
}

func TestEarlierBuildIsComparedWithTheOutriderOfTheSameConfiguration(t *testing.T) {
	o, err := parseOptions(strings.Fields("-scenario c32 -contenders outrider,outrider+script,nginx -before /old/outrider"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var entries []entry
	for _, c := range o.scenarios[0].contenders {
		entries = append(entries, entry{contender: c})
		if old := strings.HasSuffix(c.name, "-before"); old != (c.program.file == "/old/outrider") {
			t.Errorf("%s runs %+v", c.name, c.program)
		}
	}
	got := table(view{title: "CPU", figure: cpuOf, format: "%.0f"}, entries, results{{{cpu: 1}}, {{cpu: 2}}, {{cpu: 3}}, {{cpu: 12}}, {{cpu: 5}}})
	const want = `|  | CPU | x before |
|---|---:|---:|
| Outrider | 1 | 0.50 (0.50 to 0.50) |
| Outrider, before | 2 |  |
| Outrider, default script | 3 | 0.25 (0.25 to 0.25) |
| Outrider, default script, before | 12 |  |
| nginx | 5 |  |
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
