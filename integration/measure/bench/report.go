package main

import (
	"fmt"
	"slices"
	"strings"
)

// finding is the result of one scenario.
type finding struct {
	stage *bench
	all   results
}

// report is the Markdown page of a run.
func (b *bench) report(findings []finding) string {
	var page strings.Builder
	b.preface(&page, findings)
	for _, f := range findings {
		fmt.Fprintf(&page, "\n## %s\n\n%s.\n\n", f.stage.title, f.stage.conditions())
		page.WriteString(table(f.stage.view, f.stage.entries, f.all))
	}
	return page.String()
}

func (b *bench) preface(page *strings.Builder, findings []finding) {
	fmt.Fprintf(page, "%s, %d cores, Linux %s. Rounds: %d of %v.\n\n",
		b.machine.cpu, len(b.machine.cores), b.machine.kernel, b.rounds, b.duration)
	var told []string
	for _, f := range findings {
		for _, e := range f.stage.entries {
			if !slices.Contains(told, e.program.name) {
				told = append(told, e.program.name)
				fmt.Fprintf(page, "- %s: %s\n", e.program.name, e.version)
			}
		}
	}
	fmt.Fprintf(page, "- load: %s\n", b.wrkVersion)
}

// conditions says how a scenario was run.
func (b *bench) conditions() string {
	cores := fmt.Sprintf("proxy on core %s, backend and load on core %s", listOf(b.layout.proxy), listOf(b.layout.load))
	if b.layout.shared() {
		cores = fmt.Sprintf("proxy, backend and load share cores %s", listOf(b.layout.proxy))
	}
	if b.unpinned {
		cores += ", GOMAXPROCS unset"
	}
	if b.quota > 0 {
		cores += fmt.Sprintf(", a quota of %v CPU", b.quota)
	}
	if b.pool > 0 {
		cores = fmt.Sprintf("%d connections, just reopened; %s", b.pool, cores)
	}
	if b.everyday {
		return fmt.Sprintf("Random arrivals: %d a second, answers: %d bytes after %v; %s", b.rate, b.bodyBytes, b.delay, cores)
	}
	traffic := fmt.Sprintf("answers: %d bytes", b.bodyBytes)
	switch {
	case b.upgrades:
		traffic = "messages and echoes: 120 bytes"
	case b.uploadBytes > 0:
		traffic = fmt.Sprintf("uploads: %d bytes, %s", b.uploadBytes, traffic)
	}
	return fmt.Sprintf("Connections: %d, %s, workers: %d; %s", b.scenario.connections, traffic, b.workers, cores)
}

// table has one line per contender: medians over the rounds, and its figure as a multiple of each baseline's in
// the same round, as median (least to greatest).
func table(v view, entries []entry, all results) string {
	head := []string{"", v.title}
	var bases []int
	for _, name := range v.baselines {
		if i := indexOf(entries, name); i >= 0 {
			head = append(head, "x "+entries[i].title)
			bases = append(bases, i)
		}
	}
	compared := slices.ContainsFunc(entries, func(e entry) bool { return e.earlier != "" })
	if compared {
		head = append(head, "x before")
	}
	for _, c := range v.columns {
		head = append(head, c.title)
	}

	rows := [][]string{head}
	for i, e := range entries {
		figures := each(all[i], v.figure)
		row := []string{e.title, fmt.Sprintf(v.format, spreadOf(figures).median)}
		for _, base := range bases {
			row = append(row, v.multiple(all[i], all[base]))
		}
		if base := indexOf(entries, e.earlier); base >= 0 {
			row = append(row, v.multiple(all[i], all[base]))
		} else if compared {
			row = append(row, "")
		}
		for _, c := range v.columns {
			row = append(row, c.format(spreadOf(each(all[i], c.figure)).median))
		}
		rows = append(rows, row)
	}
	return markdown(rows)
}

// multiple formats the figure as a multiple of the baseline's in the same round.
func (v view) multiple(rounds, baseline []measurement) string {
	s := spreadOf(ratios(each(rounds, v.figure), each(baseline, v.figure)))
	return fmt.Sprintf("%.2f (%.2f to %.2f)", s.median, s.min, s.max)
}

func each(rounds []measurement, figure func(measurement) float64) []float64 {
	var figures []float64
	for _, m := range rounds {
		figures = append(figures, figure(m))
	}
	return figures
}

// markdown formats a table whose first row is its head.
func markdown(rows [][]string) string {
	var t strings.Builder
	for i, row := range rows {
		fmt.Fprintf(&t, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			t.WriteString("|---|" + strings.Repeat("---:|", len(row)-1) + "\n")
		}
	}
	return t.String()
}

func indexOf(entries []entry, name string) int {
	for i, e := range entries {
		if e.name == name {
			return i
		}
	}
	return -1
}
