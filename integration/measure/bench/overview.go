package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// overview returns the tables that the README and docs/measurements.md quote, each with one line for a scenario.
func overview(findings []finding) string {
	scripts, _ := scriptTables(findings)
	if scripts != "" {
		scripts = "\n## Scripts\n\n" + scripts
	}
	return scripts + everydayOverview(findings) + besideOverview(findings)
}

// everydayOverview returns one table with a line for each everyday scenario; "" if none has run with both Outrider
// and HAProxy.
func everydayOverview(findings []finding) string {
	var t strings.Builder
	for _, f := range findings {
		entries, v := f.stage.entries, f.stage.view
		ours, base := indexOf(entries, scripted().name), indexOf(entries, haproxy().name)
		if f.stage.delay != appDelay || f.stage.cookie != "" || ours < 0 || base < 0 {
			continue
		}
		if t.Len() == 0 {
			t.WriteString("\n## Everyday load\n\n" + f.legend())
			writeRow(&t, []string{"load", "Outrider's CPU x HAProxy", v.title, "wake-ups/s", "added to p50, us", "private MiB"})
			t.WriteString("|---|--:|--:|--:|--:|--:|\n")
		}
		added := ""
		if f.stage.rate > 0 {
			added = f.medians(addedOf, func(ns float64) string { return whole(ns / 1e3) })
		}
		writeRow(&t, []string{
			f.label(), v.multiple(f.all[ours], f.all[base]),
			f.medians(v.figure, tenths),
			f.medians(wakeupsOf, whole), added, f.medians(privateOf, mebibytes),
		})
	}
	return t.String()
}

// besideOverview returns one table with a line for each long computation; "" if none has run.
func besideOverview(findings []finding) string {
	var t strings.Builder
	for _, f := range findings {
		if !slices.Contains(scenarioNames(beside()), f.stage.name) {
			continue
		}
		if t.Len() == 0 {
			t.WriteString("\n## Beside long computations\n\n" + f.legend())
			writeRow(&t, []string{"load", "p50 ms", "p99 ms", "slowest beside the first, ms"})
			t.WriteString("|---|--:|--:|--:|\n")
		}
		milliseconds := func(of func(measurement) time.Duration) string {
			return f.medians(func(m measurement) float64 { return of(m).Seconds() * 1e3 }, tenths)
		}
		writeRow(&t, []string{
			f.label(),
			milliseconds(func(m measurement) time.Duration { return m.p50 }),
			milliseconds(func(m measurement) time.Duration { return m.p99 }),
			milliseconds(func(m measurement) time.Duration { return m.first }),
		})
	}
	return t.String()
}

func (f finding) label() string { return fmt.Sprintf("%s (`%s`)", f.stage.title, f.stage.name) }

// legend returns the paragraph that explains the cells of medians; "" for a single contender.
func (f finding) legend() string {
	if len(f.stage.entries) == 1 {
		return ""
	}
	var titles []string
	for _, e := range f.stage.entries {
		titles = append(titles, e.title)
	}
	return "Each cell has " + strings.Join(titles, " / ") + ".\n\n"
}

// medians formats a figure of all contenders as one cell.
func (f finding) medians(figure func(measurement) float64, format func(float64) string) string {
	var cells []string
	for _, rounds := range f.all {
		cells = append(cells, format(spreadOf(each(rounds, figure)).median))
	}
	return strings.Join(cells, " / ")
}
