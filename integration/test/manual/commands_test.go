package manual_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// invocation matches the program as a command: first, after variables, in $(...) or in a container.
	invocation = regexp.MustCompile(`(?m)(?:^(?:\w+=\S+ )*|\$\(|exec \S+ /)outrider ([a-z].*?)(?:\)| +#| &&| \|| -- |$)`)
	shellWord  = regexp.MustCompile(`'[^']*'|"[^"]*"|\S+`)
)

// commandLines returns the arguments of each call of the program in shell blocks and code spans.
func (p page) commandLines() (all []string) {
	code := p.find(codeSpan)
	for _, s := range p.sections {
		for _, b := range s.blocks {
			if b.language() == "sh" {
				code = append(code, b.text)
			}
		}
	}
	for _, match := range invocation.FindAllStringSubmatch(strings.Join(code, "\n"), -1) {
		all = append(all, match[1])
	}
	return all
}

// With --help, the program checks the command, its flags and their values, and does nothing else.
func TestCommandLinesParse(t *testing.T) {
	t.Parallel()
	var lines []string
	for _, p := range pages(t) {
		lines = append(lines, p.commandLines()...)
	}
	if !slices.Contains(lines, "drain --wait 3s") {
		t.Fatalf("command lines are not recognized: %q", lines)
	}
	slices.Sort(lines)
	folder := t.TempDir()
	for _, line := range slices.Compact(lines) {
		words := shellWord.FindAllString(line, -1)
		for i := range words {
			words[i] = strings.Trim(words[i], `'"`)
		}
		run(t, folder, nil, binary, slices.Insert(words, 1, "--help")...)
	}
}

func TestTheReferenceListsEveryCommand(t *testing.T) {
	const reference = "docs/reference/commands.md"
	text := read(t, reference)
	_, list, _ := strings.Cut(run(t, root, nil, binary, "--help"), "Available Commands:")
	commands := regexp.MustCompile(`(?m)^  ([a-z]+) `).FindAllStringSubmatch(list, -1)
	if len(commands) == 0 {
		t.Fatal("the help lists no commands")
	}
	for _, command := range commands {
		if name := command[1]; name != "help" && !strings.Contains(text, "`"+name+"`") {
			t.Errorf("%s does not list %s", reference, name)
		}
	}
}
