package telemetry

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"outrider/integration/testkit/generated"
)

var update = flag.Bool("update", false, "regenerate the list of metrics in docs/reference/telemetry.md")

// printedDesc matches a description's String, which is the only way to read its name, help and labels.
var printedDesc = regexp.MustCompile(`fqName: "(\w+)", help: ("(?:[^"\\]|\\.)*"),.* variableLabels: (\{.*\})\}$`)

func TestTheReferenceListsTheMetricsWithTheirHelp(t *testing.T) {
	descs := make(chan *prometheus.Desc)
	go func() {
		defer close(descs)
		new(Metrics).Describe(descs)
	}()
	var lines []string
	for desc := range descs {
		parts := printedDesc.FindStringSubmatch(desc.String())
		if parts == nil {
			t.Errorf("cannot read %s", desc)
			continue
		}
		help, err := strconv.Unquote(parts[2])
		if err != nil {
			t.Error(err)
		}
		lines = append(lines, fmt.Sprintf("- `%s%s`: %s\n", parts[1], strings.TrimSuffix(parts[3], "{}"), help))
	}
	slices.Sort(lines)
	generated.Block(t, "../../../../docs/reference/telemetry.md", "metrics", strings.Join(lines, ""), *update)
}
