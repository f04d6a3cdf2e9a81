package main

import (
	"fmt"
	"image/color"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
)

// lines is a chart of lines over a logarithmic x axis.
type lines struct {
	X, Y  axis
	Lines []line
}

type axis struct {
	Title    string
	Min, Max float64
}

type line struct {
	Title  string
	Color  int // lines of one number have the same color
	Dashed bool
	Points plotter.XYs
}

func (l *lines) draw() ([]byte, error) {
	p := plot.New()
	p.BackgroundColor = color.White
	p.X.Label.Text, p.Y.Label.Text = l.X.Title, l.Y.Title
	p.X.Scale, p.X.Tick.Marker = plot.LogScale{}, plot.LogTicks{Prec: -1}
	p.X.Min, p.X.Max, p.Y.Min, p.Y.Max = l.X.Min, l.X.Max, l.Y.Min, l.Y.Max
	p.Legend.Left, p.Legend.Top = true, true
	colors := []color.Color{
		color.RGBA{R: 0x1b, G: 0x6e, B: 0xc2, A: 0xff}, color.RGBA{R: 0x2a, G: 0x9d, B: 0x8f, A: 0xff},
		color.RGBA{R: 0xe7, G: 0x6f, B: 0x51, A: 0xff}, color.RGBA{R: 0x8a, G: 0x4f, B: 0xc7, A: 0xff},
	}
	for _, one := range l.Lines {
		drawn, err := plotter.NewLine(one.Points)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", one.Title, err)
		}
		drawn.Color, drawn.Width = colors[one.Color%len(colors)], vg.Points(1.5)
		if one.Dashed {
			drawn.Dashes = []vg.Length{vg.Points(4), vg.Points(3)}
		}
		p.Add(drawn)
		p.Legend.Add(one.Title, drawn)
	}
	return svg(p, 18*vg.Centimeter, 10*vg.Centimeter)
}
