package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// options contains the values of the command line.
type options struct {
	rounds    int
	duration  time.Duration // of one measurement; wrk takes whole seconds
	quick     bool          // contenders get no time to settle
	scenarios []scenario
	out       string     // file; empty: none
	docs      []docTable // to write into the manual
	chart     string     // file; empty: none
}

func parseOptions(arguments []string, messages io.Writer) (options, error) {
	var o options
	var scenarioList, names, before, tables string
	everyScenario := strings.Join(scenarioNames(scenarios()), ",")
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.SetOutput(messages)
	flags.IntVar(&o.rounds, "rounds", 3, "how often each contender is measured")
	flags.DurationVar(&o.duration, "duration", 2*time.Second, "length of one measurement, whole seconds")
	flags.BoolVar(&o.quick, "quick", false, "one round of one second each, after a short warm-up")
	flags.StringVar(&scenarioList, "scenario", everyScenario, "what to measure, in this order")
	flags.StringVar(&names, "contenders", "", "whom to measure; default: all that the scenario has")
	flags.StringVar(&before, "before", "", "also measure the earlier build of Outrider in this `file`, in the same rounds")
	flags.StringVar(&o.out, "out", "", "also write the tables to this `file`")
	flags.StringVar(&tables, "docs", "", "measure these `tables` of docs/measurements.md, or all, and write them there")
	flags.StringVar(&o.chart, "chart", "", "draw the first scenario that is run into this `file`, as SVG")
	if err := flags.Parse(arguments); err != nil {
		return o, err
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("%q is not a flag; bench takes flags only", flags.Arg(0))
	}
	if o.quick {
		o.rounds, o.duration = 1, time.Second
	}
	var err error
	if tables != "" {
		if scenarioList != everyScenario || names != "" || before != "" {
			return o, errors.New("-docs chooses what to measure; leave out -scenario, -contenders and -before")
		}
		o.docs, err = chooseTables(tables)
		o.scenarios = scenariosFor(o.docs)
		return o, errors.Join(err, o.validate())
	}
	if o.scenarios, err = chooseScenarios(scenarios(), scenarioList); err != nil {
		return o, err
	}
	if err := o.only(names); err != nil {
		return o, err
	}
	if before != "" {
		file, err := filepath.Abs(before)
		if err != nil {
			return o, fmt.Errorf("-before: %w", err)
		}
		for i := range o.scenarios {
			o.scenarios[i].contenders = withEarlier(o.scenarios[i].contenders, file)
		}
	}
	return o, o.validate()
}

// only leaves the named contenders in each scenario; an empty list leaves all.
func (o *options) only(names string) error {
	if names == "" {
		return nil
	}
	var wanted []string
	for name := range strings.SplitSeq(names, ",") {
		if slices.Contains(wanted, name) {
			return fmt.Errorf("-contenders: %s is named twice", name)
		}
		wanted = append(wanted, name)
	}
	if err := known(wanted); err != nil {
		return err
	}
	for i := range o.scenarios {
		o.scenarios[i].only(wanted)
		if len(o.scenarios[i].contenders) == 0 {
			return fmt.Errorf("-contenders: scenario %s has none of them", o.scenarios[i].name)
		}
	}
	return nil
}

// known refuses names that no contender has.
func known(names []string) error {
	all := slices.Concat(namesOf(contenders()), namesOf(variants()), namesOf(intercepting()[1:]), namesOf(scriptContenders(tasks())[6:]))
	for _, name := range names {
		if !slices.Contains(all, name) {
			return fmt.Errorf("-contenders: %q is not known; there are %s", name, strings.Join(all, ", "))
		}
	}
	return nil
}

func (o options) validate() error {
	switch {
	case o.rounds < 1:
		return fmt.Errorf("-rounds is %d: at least 1", o.rounds)
	case o.duration < time.Second || o.duration%time.Second != 0:
		return fmt.Errorf("-duration is %v: whole seconds, at least 1s", o.duration)
	}
	return nil
}

func namesOf(all []contender) []string {
	var names []string
	for _, c := range all {
		names = append(names, c.name)
	}
	return names
}
