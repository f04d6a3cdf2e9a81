//go:build integration && linux

package compose_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"outrider/integration/testkit/program"
)

// The project of integration/examples/migration goes through docs/recipes/migration.md, with the files and
// commands of that page.
func TestMigrationRecipeFailsNoRequestUntilTheGatewayTakesOver(t *testing.T) {
	parallel(t)
	m := newMigration(t)
	m.compose(nil, "up", "--detach")
	m.attach()
	m.startLoad()

	m.mirror()
	m.expectResponsesOf("while mirroring", time.Time{}, "shop")

	m.write(migrationScript, m.block("Run a canary", "js", 0))
	m.run(m.block("Run a canary", "sh", 0))
	m.expectResponsesOf("with a canary", time.Now(), "shop", "next")

	m.write(migrationScript, m.block("Move, and stop the old app", "js", 0))
	m.run(m.block("Move, and stop the old app", "sh", 0))
	if inspect(t, m.container("shop"), "{{.State.Running}}") != "false" {
		t.Fatal("the old app still runs")
	}
	m.expectResponsesOf("without the old app", time.Now(), "next")

	began := m.becomeGateway()
	ended := time.Now()
	m.expectResponsesOf("through the gateway", ended, "next")

	all := m.load.stop()
	all.until(began).expectFine(t, 4*migrationBatch)
	all.since(ended).expectFine(t, migrationBatch)
	t.Logf("%d requests ended before the last step", len(all.until(began)))
	for client, base := range m.clients {
		t.Logf("the last step paused %s for %s", client, span(all.since(began).to(base).longestPause()))
	}
}

const (
	migrationScript = "outrider/shop/scripts/route.js"
	migrationBatch  = 60 // the number of requests that stands for a minute of the recipe
)

// migration is a running copy of integration/examples/migration.
type migration struct {
	*example
	recipe  string
	sh      func(commands string) (string, error)
	clients map[string]string // the URL of each way to the shop
	load    *load
}

func newMigration(t *testing.T) *migration {
	t.Helper()
	m := &migration{example: copyExample(t, "migration"), recipe: readSource(t, "docs/recipes/migration.md")}
	m.tool, m.files = bench.pinnedCompose(t), []string{"compose.yaml"}
	shop, front := netip.MustParseAddrPort(program.FreeAddress(t)), netip.MustParseAddrPort(program.FreeAddress(t))
	m.clients = map[string]string{"the published port": "http://" + shop.String(), "calls by name": "http://" + front.String()}
	m.env = []string{"NODE_IMAGE=" + nodeImage().name(t), "SHOP_DASHBOARD_PORT=0", fmt.Sprint("SHOP_PORT=", shop.Port()), fmt.Sprint("FRONT_PORT=", front.Port())}
	m.write("compose.yaml", withoutHostDNS(m.read("compose.yaml")))
	m.sh = m.shell()
	return m
}

// withoutHostDNS keeps Docker from passing the name of a removed container on to the host's DNS servers.
// Such a lookup then gets no response, and fails after a second instead of five.
func withoutHostDNS(services string) string {
	return strings.ReplaceAll(services, "    image:", "    dns: [127.0.0.1]\n    dns_opt: [timeout:1, attempts:1]\n    image:")
}

func (m *migration) attach() {
	m.t.Helper()
	const section, config = "Attach a sidecar", "outrider/shop/outrider.yaml"
	m.run(m.block(section, "sh", 0))
	m.files = append(m.files, "compose.override.yaml")
	_, clusters, _ := strings.Cut(m.block(section, "yaml", 0), "\nclusters:")
	m.write(config, m.read(config)+"clusters:"+clusters)
}

// startLoad sends GETs and POSTs for each client, once both get responses.
func (m *migration) startLoad() {
	m.t.Helper()
	l := &load{t: m.t, client: new(http.Client), ended: make(chan struct{})}
	m.t.Cleanup(func() { l.stop() })
	for client, base := range m.clients {
		eventually(m.t, "the shop responds to "+client, func() bool { return ask(base + "/products").fine() })
		l.repeat(50, func(i int) {
			l.senders.Go(func() {
				if i%2 == 0 {
					l.add(ask(base + "/products"))
				} else {
					l.add(sendOnce(http.MethodPost, base+"/orders"))
				}
			})
		})
	}
	m.load = l
}

// mirror expects the differences that the recipe prints, repairs them as it says, and expects none.
func (m *migration) mirror() {
	m.t.Helper()
	const section = "Mirror and compare"
	verify := m.block(section, "sh", 0)
	m.write(migrationScript, m.block(section, "js", 0))
	text, err := m.attempt(verify)
	count := regexp.MustCompile(`\d+ of \d+`)
	for line := range strings.Lines(count.ReplaceAllString(m.block(section, "", 0), "")) {
		if err == nil || !strings.Contains(count.ReplaceAllString(text, ""), strings.TrimSpace(line)) {
			m.t.Fatalf("want a failure with %q: %v\n%s", line, err, text)
		}
	}

	fix := regexp.MustCompile("In `(.+?)`, change `(.+?)` to `(.+?)`, and run `(.+?)`").FindStringSubmatch(m.recipe)
	if fix == nil {
		m.t.Fatal("the recipe does not say how to repair next")
	}
	m.write(fix[1], strings.Replace(m.read(fix[1]), fix[2], fix[3], 1))
	m.run(fix[4])
	m.write(migrationScript, m.block(section, "js", 1))
	eventually(m.t, "the repaired next responds to a copy", func() bool {
		var status struct {
			Script struct {
				Mirrors []struct{ Bodies struct{ Same int } }
			}
		}
		return m.inquire("shop-outrider", "status", &status) && len(status.Script.Mirrors) > 0 && status.Script.Mirrors[0].Bodies.Same > 0
	})
	m.run(verify)
}

// becomeGateway takes the last step, and returns the time of its first command.
func (m *migration) becomeGateway() (began time.Time) {
	m.t.Helper()
	const section = "Keep Outrider as the gateway"
	m.write("gateway/outrider.yaml", m.block(section, "yaml", 0))
	_, gateway, _ := strings.Cut(m.block(section, "yaml", 1), "services:\n")
	shop := regexp.MustCompile(`(?m)^  shop:\n(    .*\n)+`)
	m.write("compose.yaml", shop.ReplaceAllLiteralString(m.read("compose.yaml"), withoutHostDNS(gateway)))
	began = time.Now()
	m.run(m.block(section, "sh", 0))
	m.files = []string{"compose.yaml"}
	if err := os.RemoveAll(filepath.Join(m.folder, "outrider/shop")); err != nil {
		m.t.Fatal(err)
	}
	text, err := try("docker", "ps", "--all", "--filter", "label=com.docker.compose.project="+m.project, "--format", `{{.Label "com.docker.compose.service"}}`)
	if left := slices.Sorted(strings.FieldsSeq(text)); !slices.Equal(left, []string{"front", "next", "shop"}) {
		m.t.Errorf("the project has the containers %v: %v", left, err)
	}
	return began
}

// block returns the nth block of a language in a section of the recipe.
func (m *migration) block(section, language string, n int) string {
	m.t.Helper()
	_, text, _ := strings.Cut(m.recipe, "\n## "+section+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	blocks := regexp.MustCompile("(?s)```(\\w*)\n(.*?)```").FindAllStringSubmatch(text, -1)
	blocks = slices.DeleteFunc(blocks, func(block []string) bool { return block[1] != language })
	if n >= len(blocks) {
		m.t.Fatalf("the section %q has %d blocks of the language %q", section, len(blocks), language)
	}
	return blocks[n][2]
}

func (m *migration) run(commands string) {
	m.t.Helper()
	if text, err := m.attempt(commands); err != nil {
		m.t.Fatalf("%s: %v\n%s", commands, err, text)
	}
}

// attempt runs commands of the recipe, and returns the output of those after the last sleep. It waits for
// requests in place of a sleep, and shortens the time of an assertion.
func (m *migration) attempt(commands string) (text string, err error) {
	m.t.Helper()
	commands = strings.ReplaceAll(commands, "--timeout 60s", "--timeout 500ms")
	for i, part := range regexp.MustCompile(`(?m)^sleep .*\n`).Split(commands, -1) {
		if i > 0 {
			want := m.load.count() + migrationBatch
			eventually(m.t, "more requests end", func() bool { return m.load.count() >= want })
		}
		if text, err = m.sh(part); err != nil {
			break
		}
	}
	return text, err
}

// expectResponsesOf waits until each of the apps has responded to each client since a time. It expects that no
// request since then has failed, or reached another app.
func (m *migration) expectResponsesOf(when string, since time.Time, apps ...string) {
	m.t.Helper()
	for client, base := range m.clients {
		var r record
		seen := soon(func() bool {
			r = m.load.soFar().since(since).to(base)
			isMissing := func(app string) bool { return len(r.from(app)) == 0 }
			return len(r.failed()) > 0 || len(r) >= migrationBatch/2 && !slices.ContainsFunc(apps, isMissing)
		})
		if r.expectFine(m.t, 1); m.t.Failed() || !seen || len(r.shares()) != len(apps) {
			m.t.Fatalf("%s, the responses to %s came from %v, want %v", when, client, r.shares(), apps)
		}
	}
}

// to returns the requests whose URL is below base.
func (r record) to(base string) record {
	return slices.DeleteFunc(slices.Clone(r), func(a answer) bool { return !strings.HasPrefix(a.url, base+"/") })
}

// longestPause returns the longest time between two successful responses.
func (r record) longestPause() (longest time.Duration) {
	var ends []time.Time
	for _, a := range r {
		if a.fine() {
			ends = append(ends, a.sent.Add(a.took))
		}
	}
	slices.SortFunc(ends, time.Time.Compare)
	for i := 1; i < len(ends); i++ {
		longest = max(longest, ends[i].Sub(ends[i-1]))
	}
	return longest
}
