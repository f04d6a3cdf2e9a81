package cli

import (
	"flag"
	"regexp"
	"strings"
	"testing"

	"outrider/integration/testkit/generated"
)

var update = flag.Bool("update", false, "regenerate api.schema.json, and the list of commands in docs/reference")

func TestTheReferenceListsTheCommandsOfTheHelp(t *testing.T) {
	var help strings.Builder
	root := rootCommand()
	root.SetOut(&help)
	root.SetArgs([]string{"--help"})
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	groups := regexp.MustCompile(`(?m)^.+:\n(?:  [a-z]+ +[A-Z].*\n)+`).FindAllString(help.String(), -1)
	generated.Block(t, "../../docs/reference/commands.md", "commands", "```text\n"+strings.Join(groups, "\n")+"```\n", *update)
}
