package cli

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"outrider/sidecar/admin"
	"outrider/sidecar/cli/internal/terminal"
)

// printMirrors prints how the responses of mirrors differ from those that clients got.
func printMirrors(out io.Writer, all []admin.MirrorStatus) {
	for _, m := range all {
		fmt.Fprintf(out, "mirror %s  same status %d  other status %d  failed %d  dropped %d  skipped %d  unanswered %d\n",
			m.Cluster, m.Same, m.Different, m.Failed, m.Dropped, m.Skipped, m.Unanswered)
		for _, d := range m.Differences {
			status, mirrored := cmp.Or(d.GRPC, strconv.Itoa(d.Status)), cmp.Or(d.MirroredGRPC, strconv.Itoa(d.Mirrored))
			if d.Mirrored == 0 {
				mirrored = "no response"
			}
			fmt.Fprintf(out, "  %s -> %s  %d  for example %s\n", status, mirrored, d.Requests, terminal.Printable(strings.Join(d.Samples, ", ")))
		}
		if m.Same > 0 && !m.Bodies.Since.IsZero() {
			printBodies(out, &m.Bodies)
		}
	}
}

func printBodies(out io.Writer, b *admin.MirrorBodies) {
	fmt.Fprintf(out, "  bodies since %s  same %d  different %d  not compared %d  status only %d\n",
		b.Since.Local().Format(time.DateTime), b.Same, b.Different, b.NotCompared, b.StatusOnly)
	for _, d := range b.Differences {
		line := fmt.Sprintf("%s: %s; %d of %d", cmp.Or(d.Field, "the body"), d.Text, d.Requests, d.Of)
		if d.Rule != "" {
			line += " with rule " + d.Rule
		}
		fmt.Fprintf(out, "    %s\n", terminal.Printable(line))
		if d.Example != "" {
			fmt.Fprintf(out, "      %s\n", terminal.Printable(d.Example))
		}
		fmt.Fprintf(out, "      for example %s\n", terminal.Printable(strings.Join(d.Samples, ", ")))
	}
	if b.More {
		fmt.Fprintln(out, "    and more; fix or ignore these, and run `outrider verify --reset`")
	}
}
