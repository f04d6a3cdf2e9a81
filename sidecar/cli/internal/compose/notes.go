package compose

import (
	"fmt"
	"slices"
	"strings"
)

// serviceNotes collects notes about services, and merges those that differ only in the service's name.
type serviceNotes []*serviceNote

type serviceNote struct {
	services []string
	first    string // the text for the first service
	general  string // the text with anyService for the name; "" while there is only one service
}

// anyService stands for the name in a note about several services.
const anyService = "SERVICE"

func (all *serviceNotes) add(service string, texts ...string) {
	for _, text := range texts {
		if !slices.ContainsFunc(*all, func(n *serviceNote) bool { return n.merge(service, text) }) {
			*all = append(*all, &serviceNote{services: []string{service}, first: text})
		}
	}
}

// merge adds a service to the note if a text says the same about it, and reports whether it did. It compares
// word by word, because a name such as "app" is also an ordinary word of the notes.
func (n *serviceNote) merge(service, text string) bool {
	words, others := strings.Split(n.first, " "), strings.Split(text, " ")
	if len(words) != len(others) || slices.Contains(n.services, service) {
		return false
	}
	for i, word := range words {
		if word == others[i] {
			continue
		}
		if strings.Replace(word, n.services[0], service, 1) != others[i] {
			return false
		}
		words[i] = strings.Replace(word, n.services[0], anyService, 1)
	}
	general := strings.Join(words, " ")
	if n.general != "" && n.general != general {
		return false
	}
	n.services, n.general = append(n.services, service), general
	return true
}

func (all *serviceNotes) lines() []string {
	var lines []string
	for _, n := range *all {
		line := n.first
		if n.general != "" && n.general != n.first {
			line = fmt.Sprintf("%s (%s: %s)", n.general, anyService, strings.Join(n.services, ", "))
		}
		lines = append(lines, line)
	}
	return lines
}
