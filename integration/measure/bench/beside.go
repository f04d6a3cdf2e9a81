package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

const (
	// besideRate is that of the other clients: a stall of a few milliseconds meets some of their requests.
	besideRate = 1000

	// The first long computation begins firstAfter into a load that lasts firstWindow.
	firstAfter  = 300 * time.Millisecond
	firstWindow = time.Second
)

// burden is a long computation that a sidecar is given again and again.
type burden struct {
	interval time.Duration // from the end of one to the start of the next
	// impose causes the n-th computation, counted from 1, and returns when it has seen its result.
	impose func(ctx context.Context, r runner, c *client, n int) error
}

// beside returns the scenarios that measure what a long computation costs other clients.
func beside() []scenario {
	document, items := jsonDocument(200 * kilobyte)
	loop := func(ctx context.Context, _ runner, c *client, _ int) error {
		return c.expect(ctx, "/loop", "", "two"+strings.TrimPrefix(c.want, "one")) // after the timeout, the default cluster answers
	}
	parse := func(ctx context.Context, _ runner, c *client, _ int) error {
		return c.expect(ctx, "/json", document, strconv.Itoa(items))
	}
	with := func(name, title string, w burden) scenario {
		return scenario{
			name: name, title: title, everyday: true, unpinned: true, rate: besideRate,
			contenders: []contender{outrider()}, view: besideView(), conduct: w.conduct,
			furnish: func(s *site) error {
				s.Script = filepath.Join(s.Dir, "route.js")
				return saveScript(s.Script, 0)
			},
		}
	}
	return []scenario{
		with("looping", "Other clients beside a script that loops until its timeout", burden{200 * time.Millisecond, loop}),
		with("json", "Other clients beside 200 kB of JSON that a script reads", burden{50 * time.Millisecond, parse}),
		with("saves", "Other clients while the script is saved", burden{100 * time.Millisecond, save}),
	}
}

// conduct starts the contenders afresh for each round, since only one computation is the first.
func (w burden) conduct(b *bench, ctx context.Context) (results, error) { //nolint:revive // the signature of a method of bench
	all := make(results, len(b.entries))
	for round := range b.rounds {
		err := b.lineUp(ctx, func(runners []runner) error {
			for i, r := range runners {
				m, err := w.measure(ctx, b, r)
				if err != nil {
					return fmt.Errorf("%s: %w", r.name, err)
				}
				b.note(all, i, m)
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("round %d: %w", round+1, err)
		}
	}
	return all, nil
}

// measure times other clients beside one computation that the sidecar cannot foresee, then beside a series.
func (w burden) measure(ctx context.Context, b *bench, r runner) (measurement, error) {
	ctx, cancel := limit(ctx, firstWindow+b.duration)
	defer cancel()
	heavy := b.clientOf(r.proxy)
	defer heavy.close()
	first, err := r.during(ctx, firstWindow, func(context.Context) error {
		if err := pause(ctx, firstAfter); err != nil {
			return err
		}
		return w.impose(ctx, r, heavy, 1)
	})
	if err != nil {
		return measurement{}, err
	}
	imposed := 0
	took, err := r.during(ctx, b.duration, func(load context.Context) error {
		for pause(load, w.interval) == nil {
			imposed++
			if err := w.impose(ctx, r, heavy, 1+imposed); err != nil {
				return err
			}
		}
		return nil
	})
	return measurement{p50: took.at(0.5), p99: took.at(0.99), slowest: took.at(1), first: first.at(1), burdens: imposed}, err
}

// during runs the other clients' load for d, and do beside it, with a context that ends with the load.
func (r runner) during(ctx context.Context, d time.Duration, do func(context.Context) error) (took latencies, err error) {
	load, end := context.WithCancel(ctx)
	defer end()
	err = atOnce(2, func(i int) (err error) {
		if i == 0 {
			return do(load)
		}
		defer end()
		took, err = r.client.arrive(ctx, besideRate, d)
		return err
	})
	return took, err
}

// save replaces the script, and waits until the new version answers.
func save(ctx context.Context, r runner, c *client, n int) error {
	if err := saveScript(r.site.Script, n); err != nil {
		return err
	}
	for {
		err := c.expect(ctx, "/saves", "", strconv.Itoa(n))
		if err == nil || pause(ctx, 20*time.Millisecond) != nil {
			return err
		}
	}
}

// saveScript writes the n-th version of the script as an editor does: to another file, which it renames.
func saveScript(file string, n int) error {
	text, err := configs.ReadFile("configs/beside.js")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(file+".new", fmt.Appendf(text, "const saves = %d;\n", n), 0o644); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// jsonDocument returns about size bytes of JSON, and the number of its items.
func jsonDocument(size int) (string, int) {
	const item = `{"id":12345,"name":"an item","price":19.99,"tags":["new","sale"]}`
	items := size / (len(item) + 1)
	return `{"items":[` + strings.Repeat(item+",", items-1) + item + `]}`, items
}

func besideView() view {
	return view{title: "p99 ms", figure: p99Of, format: "%.2f", columns: []column{
		{"p50", func(m measurement) float64 { return float64(m.p50) }, microseconds},
		{"slowest", func(m measurement) float64 { return float64(m.slowest) }, microseconds},
		{"long computations", func(m measurement) float64 { return float64(m.burdens) }, whole},
		{"slowest beside the first", func(m measurement) float64 { return float64(m.first) }, microseconds},
	}}
}
