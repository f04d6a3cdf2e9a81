package compose

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/xhit/go-str2duration/v2"
)

// Stale compares this override with an existing file, and returns a line for each setting of the project that the
// file lacks, or still has. It looks only at what init copies, so the user's additions to the file do not count, and
// nor does what another release or machine would write differently.
func (o *Override) Stale(file string, text []byte) ([]string, error) {
	documents, err := readDocuments(file, text)
	if err != nil {
		return nil, err
	}
	var existing mapping
	for _, document := range documents {
		existing = append(existing, document.section("services")...)
	}
	var lines []string
	wanted, copied := firstDocument(o.Text).section("services"), readCopyList(text)
	for _, name := range wanted.keys() {
		if name == stateService { // it has no copies
			continue
		}
		if !existing.has(name) {
			lines = append(lines, name+" is missing")
			continue
		}
		lines = append(lines, differences(name, wanted.section(name), Variables{}.normalize(existing.section(name)), copied)...)
	}
	return lines, nil
}

// Gains describes what the sidecars gain if init replaces an override file that is not stale, and the configurations
// that are unedited.
func (o *Override) Gains(text []byte, targets []Target, earlier Earlier) (gains []string) {
	if variable := []byte(stateVariable); bytes.Count(o.Text, variable) > bytes.Count(text, variable) {
		gains = append(gains, "a restart undoes rollbacks, because a sidecar has no state_dir")
	}
	for _, t := range targets {
		c := earlier.Configs[t.Service]
		if keys := (configuration{firstDocument(c.Text)}); !c.Stays && keys.mapping != nil && isLoopbackApp(keys.appAddress()) {
			gains = append(gains, "visitors look local to "+t.Service)
		}
	}
	return gains
}

// differences describes how the copies in a service of the existing file differ from the wanted ones.
func differences(service string, wanted, existing mapping, copied copyList) (lines []string) {
	want, have := copies(wanted), copies(existing)
	for _, setting := range slices.Sorted(maps.Keys(want)) {
		if !have[setting] {
			lines = append(lines, service+" lacks "+setting)
		}
	}
	for _, setting := range slices.Sorted(maps.Keys(have)) {
		if !want[setting] && copied.has(service, setting) {
			lines = append(lines, service+" still has "+setting)
		}
	}
	if needed, has := stopPeriodOf(wanted), stopPeriodOf(existing); has < needed {
		lines = append(lines, fmt.Sprintf("%s needs a stop_grace_period of %v, but has %v", service, needed, has))
	}
	return lines
}

// stopPeriodOf returns 0 if the key is missing or not valid.
func stopPeriodOf(keys mapping) time.Duration {
	period, _ := str2duration.ParseDuration(textOf(keys.get("stop_grace_period")))
	return period
}

// copies returns the settings of a service in an override file that come from the project or its images.
func copies(keys mapping) settings {
	all := settings{}
	for _, key := range append(movable(), "links", "network_mode", "profiles", "environment") {
		switch i := keys.index(key); {
		case i >= 0 && keys[i].tag == "!reset":
			all.add(key, "!reset")
		case i >= 0:
			all.add(key, keys[i].value)
		}
	}
	if keys.has("entrypoint") { // other commands are Outrider's own
		for _, key := range []string{"entrypoint", "command"} {
			all[key+": "+quoteList(scalars(keys.get(key)))] = true
		}
	}
	maps.DeleteFunc(all, func(setting string, _ bool) bool { return ownSetting.MatchString(setting) })
	return all
}

// ownSetting matches what init adds among the copies: the sidecar's published ports and the alias for gossip, which
// depend on the project's name, and the variables that do not describe the app.
var ownSetting = regexp.MustCompile(`^ports: 127\.0\.0\.1:\$\{\w+_(DASHBOARD|SIDECAR)_PORT:-|^networks\..*\.aliases: ` + gossipAlias +
	`(-|$)|^environment\.(CI:|OUTRIDER_(STATE_DIR|SHUTDOWN__|GOSSIP__|OUTBOUND__))`)

// settings is a set of texts such as "ports: 80:6187", in which the order of keys and items has no effect.
type settings map[string]bool

func (all settings) add(path string, value any) {
	switch value := value.(type) {
	case mapping:
		for _, e := range value {
			if path == "networks" { // it may have only an alias that does not count
				all[path+": "+e.key] = true
			}
			all.add(path+"."+e.key, e.value)
		}
	case []any:
		for _, item := range value {
			all[path+": "+oneLine(item)] = true
		}
	default:
		all[path+": "+textOf(value)] = true
	}
}

// oneLine returns an item of a list, such as a port in its long form.
func oneLine(item any) string {
	long, ok := item.(mapping)
	if !ok {
		return textOf(item)
	}
	var pairs []string
	for _, e := range long {
		pairs = append(pairs, e.key+": "+textOf(e.value))
	}
	slices.Sort(pairs)
	return "{ " + strings.Join(pairs, ", ") + " }"
}
