// Package chart draws the results of measurements as SVG. The program in the folder plot
// does the work. It is a separate module, so that the product does not depend on the
// plotting library.
package chart

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Bars is a chart of horizontal bars, the smallest at the top.
type Bars struct {
	Title string
	Bars  []Bar
}

// Bar is a bar with its value beside it.
type Bar struct {
	Title       string
	Value       float64
	Highlighted bool
}

// Lines is a chart of lines over a logarithmic x axis.
type Lines struct {
	X, Y  Axis
	Lines []Line
}

// Axis is an axis with the range of its values.
type Axis struct {
	Title    string
	Min, Max float64
}

// Line is a line in one of a few colors, which several lines can share.
type Line struct {
	Title  string
	Color  int
	Dashed bool
	Points []Point
}

// Point is a point of a line.
type Point struct{ X, Y float64 }

// Draw writes the chart to a file.
func (b Bars) Draw(ctx context.Context, file string) error { return draw(ctx, "bars", b, file) }

// Draw writes the chart to a file.
func (l Lines) Draw(ctx context.Context, file string) error { return draw(ctx, "lines", l, file) }

func draw(ctx context.Context, kind string, data any, file string) error {
	text, err := json.Marshal(data)
	if err != nil {
		return fmt.Errorf("draw %s: %w", file, err)
	}
	folder, err := run(exec.CommandContext(ctx, "go", "list", "-f", "{{.Dir}}", "outrider/integration/measure/chart"))
	if err != nil {
		return fmt.Errorf("draw %s: find the program: %w", file, err)
	}
	plot := exec.CommandContext(ctx, "go", "run", ".", kind)
	plot.Dir = filepath.Join(strings.TrimSpace(string(folder)), "plot")
	plot.Stdin = bytes.NewReader(text)
	svg, err := run(plot)
	if err != nil {
		return fmt.Errorf("draw %s: %w", file, err)
	}
	return os.WriteFile(file, svg, 0o644)
}

// run returns the output of a command. An error contains what it wrote to standard error.
func run(command *exec.Cmd) ([]byte, error) {
	text, err := command.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%w\n%s", err, bytes.TrimSpace(failed.Stderr))
	}
	return text, err
}
