// Command plot draws a chart: it reads the data as JSON from standard input and writes SVG
// to standard output. Its argument, bars or lines, is the kind of chart. Package
// integration/measure/chart describes the data and starts the program.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
)

func main() {
	if err := run(os.Args[1:], os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "plot:", err)
		os.Exit(1)
	}
}

func run(arguments []string, in io.Reader, out io.Writer) error {
	if len(arguments) != 1 {
		return fmt.Errorf("want one argument, bars or lines, not %q", arguments)
	}
	var chart interface{ draw() ([]byte, error) }
	switch arguments[0] {
	case "bars":
		chart = &bars{}
	case "lines":
		chart = &lines{}
	default:
		return fmt.Errorf("%q is not a kind of chart: want bars or lines", arguments[0])
	}
	data := json.NewDecoder(in)
	data.DisallowUnknownFields()
	if err := data.Decode(chart); err != nil {
		return fmt.Errorf("read the data: %w", err)
	}
	svg, err := chart.draw()
	if err != nil {
		return err
	}
	_, err = out.Write(svg)
	return err
}

// svg returns the plot as SVG. The library names only the font that it measured the text
// with, which few readers have, so fonts of the same widths are added.
func svg(p *plot.Plot, width, height vg.Length) ([]byte, error) {
	drawn, err := p.WriterTo(width, height, "svg")
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	if _, err := drawn.WriteTo(&text); err != nil {
		return nil, err
	}
	const font = "font-family:Liberation Sans"
	return bytes.ReplaceAll(text.Bytes(), []byte(font), []byte(font+",Arial,Helvetica,sans-serif")), nil
}
