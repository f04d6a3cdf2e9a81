//go:build integration

package main

import (
	"io"
	"strings"
	"testing"
)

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
