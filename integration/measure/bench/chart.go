package main

import "outrider/integration/measure/chart"

// chart returns the figures of the finding as a bar chart.
func (f finding) chart() chart.Bars {
	c := chart.Bars{Title: f.stage.scenario.title + ": " + f.stage.view.title}
	for i, e := range f.stage.entries {
		c.Bars = append(c.Bars, chart.Bar{
			Title:       e.title,
			Value:       spreadOf(each(f.all[i], f.stage.view.figure)).median,
			Highlighted: e.program.name == outrider().program.name,
		})
	}
	return c
}
