package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"outrider/sidecar/admin"
)

func peersCommand() *cobra.Command {
	from := new(source)
	cmd := view{
		use:   "peers",
		short: "Show the peers and any differences in version or configuration",
		long: `Show the sidecars that this one gossips with. An asterisk marks a version, script
or configuration that differs from this sidecar's. SCRIPT IN FILES shows what has
become of the script in each sidecar's files.

--wait ends a deployment job. Exit code 0 when all sidecars run the version and can no
longer roll it back by themselves; 1 if one refuses it or rolls it back, or after --timeout.
A sidecar without requests counts as done, although it cannot tell whether the script works.
One that disappears counts for 30 s more, so set --count. One whose files cannot be bundled
reports no version, and the command then waits until --timeout.`,
		ask:   func(ctx context.Context, running *admin.Client) (any, error) { return running.Peers(ctx) },
		print: func(out io.Writer, v any, p palette) error { return printPeers(out, v.(admin.PeersStatus), p) },
	}.commandFor(from)
	var awaited deployment
	awaited.register(cmd)
	show := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch wanted, err := awaited.wanted(cmd); {
		case err != nil:
			return err
		case !wanted:
			return show(cmd, args)
		}
		warnIgnored(cmd, "with --wait", "interval")
		return awaited.wait(cmd.Context(), cmd.OutOrStdout(), from.peers)
	}
	return cmd
}

// peers queries the running sidecar for its peers.
func (s *source) peers(ctx context.Context) (group admin.PeersStatus, err error) {
	err = s.ask(ctx, func(ctx context.Context, running *admin.Client) (err error) {
		group, err = running.Peers(ctx)
		return err
	})
	return group, err
}

func printPeers(out io.Writer, s admin.PeersStatus, colours palette) error {
	if !s.Enabled {
		_, err := fmt.Fprintln(out, "no gossip: this sidecar has no peers (add a gossip section to the configuration)")
		return err
	}
	t := new(table)
	t.row("SIDECAR", "ADDRESS", "UPTIME", "VERSION", "SCRIPT", "CONFIGURATION", "APP", "STATE", "SCRIPT IN FILES")
	for i, p := range append([]admin.PeerStatus{s.Self}, s.Peers...) {
		state := "here"
		if i > 0 {
			state = "alive"
		}
		if p.Draining {
			state = "draining"
		}
		t.row(p.Name, p.Address, time.Since(p.Since).Round(time.Second).String(), marked(p, "version", p.Version),
			marked(p, "script", cmp.Or(p.Script, "built-in")), marked(p, "config", p.Config), cmp.Or(p.Fronts, "-"), state, describeFiles(p.Files))
		if p.Files.Failed() || p.Files.ConfigRefused {
			t.paintLast(filesColumn, func(text string) string { return colours.state(text, "bad") })
		}
		for column, part := range []string{3: "version", 4: "script", 5: "config"} {
			if part != "" && slices.Contains(p.Drift, part) {
				t.paintLast(column, func(text string) string { return colours.paint("33", text) })
			}
		}
	}
	if err := t.write(out); err != nil {
		return err
	}
	return printNetworkProblems(out, s)
}

const filesColumn = 8

// describeFiles returns a text such as "9c1f20b rolled back"; "-" if the sidecar reports nothing.
func describeFiles(f admin.FilesStatus) string {
	if f.State == "" {
		return "-"
	}
	text := cmp.Or(f.Version, "a script that does not load,") + " " + f.State
	if f.ConfigRefused {
		text += ", configuration refused"
	}
	return text
}

// marked appends an asterisk to a value that differs from this sidecar's own.
func marked(p admin.PeerStatus, part, value string) string {
	if slices.Contains(p.Drift, part) {
		return value + "*"
	}
	return value
}

// printNetworkProblems prints what is wrong with the network between the peers.
func printNetworkProblems(out io.Writer, s admin.PeersStatus) error {
	var problems []string
	if s.Searching {
		problems = append(problems, "no peers: unless this sidecar is the first, run `outrider doctor`, which tries the addresses in gossip.join")
	}
	switch {
	case s.Unreached:
		problems = append(problems, "no packets from peers arrive at the address that this sidecar announces: correct gossip.advertise, or open the port for UDP")
	case s.Score > 0: // memberlist cannot tell which side is at fault
		problems = append(problems, fmt.Sprintf("pings go unanswered (health score %d of 8): a peer is down or announces a wrong address, or this sidecar is overloaded", s.Score))
	}
	if s.OnlyTCP > 0 {
		problems = append(problems, fmt.Sprintf("%d pings were answered over TCP only: something is blocking UDP, so health changes arrive seconds late", s.OnlyTCP))
	}
	if len(s.Rejected) > 0 {
		var reasons []string
		for reason, n := range s.Rejected {
			reasons = append(reasons, fmt.Sprintf("%d %s", n, reason))
		}
		slices.Sort(reasons)
		problems = append(problems, "rejected: "+strings.Join(reasons, ", "))
	}
	for _, line := range problems {
		if _, err := fmt.Fprintln(out, line); err != nil {
			return err
		}
	}
	return nil
}
