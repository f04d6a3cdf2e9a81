package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func manCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "man",
		Short:  "Print the manual page, for man(1)",
		Long:   "Print the manual page. To read it without installing it:\n\n  outrider man | man -l -",
		Args:   cobra.NoArgs,
		Hidden: true, // make install and the packages use it
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := io.WriteString(cmd.OutOrStdout(), manPage(cmd.Root()))
			return err
		},
	}
}

// manPage returns one page about all commands, in the format of man(7).
func manPage(root *cobra.Command) string {
	var page strings.Builder
	fmt.Fprintf(&page, ".TH OUTRIDER 1 \"\" \"outrider %s\" \"User Commands\"\n", roff(version()))
	fmt.Fprintf(&page, ".SH NAME\noutrider \\- %s\n", roff(lowerFirst(root.Short)))
	page.WriteString(".SH SYNOPSIS\n.B outrider\n.I COMMAND\n[\\fIOPTION\\fR]...\n")
	fmt.Fprintf(&page, ".SH DESCRIPTION\n%s", manText(root.Long))
	page.WriteString(".SH COMMANDS\n")
	for _, cmd := range root.Commands() {
		if cmd.IsAvailableCommand() && cmd.Name() != "help" {
			page.WriteString(manCommandText(cmd))
		}
	}
	page.WriteString(".SH EXIT STATUS\n0, or 1 if the command failed.\n")
	fmt.Fprintf(&page, ".SH FILES\n.TP\n.I outrider.yaml\n%s\n", roff("The configuration. `outrider schema` describes all keys, and `outrider init` writes an example."))
	page.WriteString(".TP\n.I share/doc/outrider/docs/README.md\nThe manual: a tutorial, guides and the reference. It is below /usr or /usr/local.\n")
	return page.String()
}

func manCommandText(cmd *cobra.Command) string {
	var page strings.Builder
	fmt.Fprintf(&page, ".SS \"%s\"\n", roff(cmd.UseLine()))
	page.WriteString(manText(cmp.Or(cmd.Long, cmd.Short+".")))
	cmd.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" {
			return
		}
		name := "--" + f.Name
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		value, usage := pflag.UnquoteUsage(f)
		fmt.Fprintf(&page, ".TP\n\\fB%s\\fR \\fI%s\\fR\n%s\n", roff(name), roff(value), roff(usage))
	})
	return page.String()
}

// manText formats paragraphs. Indented lines are examples, which keep their line breaks.
func manText(text string) string {
	var page strings.Builder
	for paragraph := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		example := strings.HasPrefix(paragraph, " ") || strings.HasPrefix(paragraph, "\t") || strings.Contains(paragraph, "\n  ")
		page.WriteString(".PP\n")
		if example {
			page.WriteString(".nf\n")
		}
		for line := range strings.Lines(paragraph) {
			page.WriteString(roff(strings.TrimRight(line, "\n")) + "\n")
		}
		if example {
			page.WriteString(".fi\n")
		}
	}
	return page.String()
}

// roff escapes text, which could otherwise contain requests.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, `"`, `\(dq`, "\t", "    ").Replace(text)
	if strings.HasPrefix(text, ".") || strings.HasPrefix(text, "'") {
		text = `\&` + text
	}
	return text
}

func lowerFirst(text string) string { return strings.ToLower(text[:1]) + text[1:] }
