package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

// startsPerRound is odd, so that one of them is the median.
const startsPerRound = 11

// startScenario measures the time from exec to the first routed response.
func startScenario() scenario {
	ms := startupColumn()
	return scenario{
		name: "start", title: "From exec to the first routed response", unpinned: true, everyday: true,
		contenders: []contender{scripted(), njs(), lua()}, conduct: (*bench).takeTurnsStarting,
		view: view{title: ms.title, figure: ms.figure, format: "%.1f", baselines: []string{lua().name}},
	}
}

func startupColumn() column {
	return column{"ms", func(m measurement) float64 { return m.startup.Seconds() * 1e3 }, whole}
}

// takeTurnsStarting starts one contender after the other, several times in each round.
func (b *bench) takeTurnsStarting(ctx context.Context) (results, error) {
	all := make(results, len(b.entries))
	for range b.rounds {
		times := make([][]time.Duration, len(b.entries))
		for range startsPerRound {
			for i, e := range b.entries {
				took, err := b.timeStart(ctx, e)
				if err != nil {
					return nil, fmt.Errorf("%s: %w", e.name, err)
				}
				times[i] = append(times[i], took)
			}
		}
		for i := range b.entries {
			slices.Sort(times[i])
			b.note(all, i, measurement{startup: times[i][startsPerRound/2]})
		}
	}
	return all, nil
}

func (b *bench) timeStart(ctx context.Context, e entry) (took time.Duration, err error) {
	p, err := b.start(e)
	if err != nil {
		return 0, err
	}
	defer func() {
		if err = errors.Join(err, p.stop()); err != nil {
			err = fmt.Errorf("%w%s", err, p.lastWords())
		}
	}()
	for ctx.Err() == nil && time.Since(p.started) < patience {
		if c, refused := net.Dial("tcp4", p.address); refused == nil {
			return timeResponse(c, p)
		}
		time.Sleep(200 * time.Microsecond)
	}
	return 0, errors.Join(errors.New("it never accepted a connection"), context.Cause(ctx))
}

func timeResponse(c net.Conn, p *proxy) (time.Duration, error) {
	err := errors.Join(c.SetDeadline(time.Now().Add(patience)), askOnce(c, p.address))
	took := time.Since(p.started)
	return took, errors.Join(err, c.Close())
}
