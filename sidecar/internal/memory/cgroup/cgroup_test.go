package cgroup

import (
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
)

const limit = 64 << 20

// openIn opens the group of a process with these lines in /proc/self/cgroup. files are below /sys/fs/cgroup.
func openIn(t *testing.T, own string, files map[string]any) *Group {
	tree := fstest.MapFS{"proc/self/cgroup": {Data: []byte(own + "\n")}}
	for name, content := range files {
		tree["sys/fs/cgroup"+name] = &fstest.MapFile{Data: fmt.Appendln(nil, content)}
	}
	root := t.TempDir()
	if err := os.CopyFS(root, tree); err != nil {
		t.Fatal(err)
	}
	g := Open(root, limit)
	if g != nil {
		t.Cleanup(g.Close)
	}
	return g
}

func TestGroupIsTheOneWithTheLimit(t *testing.T) {
	const noGroup = "none"
	type limits = map[string]any // by the group's path
	for name, c := range map[string]struct {
		own    string
		limits limits
		want   string
	}{
		"namespace":             {"0::/", limits{"": limit}, ""},
		"unit":                  {"0::/a.slice/o.service", limits{"/a.slice": "max", "/a.slice/o.service": limit}, "/a.slice/o.service"},
		"lower parent":          {"0::/a/b", limits{"/a": limit, "/a/b": limit * 10}, "/a"},
		"mounted at its own":    {"0::/docker/abc", limits{"": limit}, ""},
		"no limit":              {"0::/a", limits{"/a": "max"}, noGroup},
		"version 1 in Docker":   {"11:cpu:/x\n10:memory:/docker/abc", limits{"/memory": limit}, "/memory"},
		"version 1 beside v2":   {"0::/a\n4:memory:/a", limits{"/memory/a": limit}, "/memory/a"},
		"version 1 and no file": {"4:memory:/a\n0::/a", nil, noGroup},
	} {
		t.Run(name, func(t *testing.T) {
			files := make(map[string]any)
			usage := func(group string) int64 { return int64(len(group)+1) << 12 }
			for group, written := range c.limits {
				limitFile, usageFile := "/memory.max", "/memory.current"
				if strings.HasPrefix(group, "/memory") {
					limitFile, usageFile = "/memory.limit_in_bytes", "/memory.usage_in_bytes"
				}
				files[group+limitFile], files[group+usageFile], files[group+"/memory.stat"] = written, usage(group), ""
			}
			g := openIn(t, c.own, files)
			if (g == nil) != (c.want == noGroup) {
				t.Fatalf("got the group %v, want %q", g, c.want)
			}
			for i := 0; g != nil && i < 2; i++ {
				if got := g.Usage(0).Needed; got != usage(c.want) {
					t.Errorf("got %d bytes, want %d", got, usage(c.want))
				}
			}
		})
	}
}

func TestCachesDoNotCountButSocketsDo(t *testing.T) {
	v2 := openIn(t, "0::/", map[string]any{
		"/memory.max": limit, "/memory.current": 60 << 20,
		"/memory.stat": fmt.Sprintf("file %d\nsock %d\nshmem %d\ninactive_file %d\nactive_file %d\nslab_reclaimable %d", 35<<20, 2<<20, 5<<20, 10<<20, 20<<20, 9<<20),
	})
	v1 := openIn(t, "4:memory:/", map[string]any{
		"/memory/memory.limit_in_bytes": limit, "/memory/memory.usage_in_bytes": 60 << 20, "/memory/memory.kmem.usage_in_bytes": 9 << 20,
		"/memory/memory.stat": fmt.Sprintf("active_file 1\ntotal_inactive_file %d\ntotal_active_file %d", 10<<20, 20<<20),
	})
	for _, c := range []struct {
		group   *Group
		sockets int
		want    Usage
	}{
		{v2, 0, Usage{21 << 20, 2 << 20}}, {v2, 1024, Usage{22 << 20, 2 << 20}}, {v2, 20000, Usage{30 << 20, 2 << 20}},
		{v1, 0, Usage{21 << 20, 0}}, {v1, 1024, Usage{25 << 20, 0}}, {v1, 20000, Usage{30 << 20, 0}},
	} {
		if got := c.group.Usage(c.sockets); got != c.want || c.group.ChargesBuffers() != (c.group == v2) {
			t.Errorf("version %d with %d sockets: got %+v, want %+v", c.group.version, c.sockets, got, c.want)
		}
	}
}

func TestValueIgnoresSimilarKeys(t *testing.T) {
	seed.Check(t, func(t *rapid.T) {
		others := rapid.StringMatching(`((anon|vsock|sock_throttled) \d+\n)*`)
		want := rapid.Int64Range(0, math.MaxInt64).Draw(t, "value")
		text := fmt.Sprint(others.Draw(t, "before"), "sock ", want, "\n", others.Draw(t, "after"))
		if got := value([]byte(text), "sock "); got != want {
			t.Errorf("got %d", got)
		}
	})
}

func FuzzValueIsFromAWholeLine(f *testing.F) {
	f.Add("anon 1\nsock 4096\n")
	f.Add("vsock 1\nsock 40")
	f.Fuzz(func(t *testing.T, text string) {
		if got := value([]byte(text), "sock "); got < 0 || got > 0 && !strings.Contains(text, fmt.Sprintln(got)) {
			t.Errorf("got %d", got)
		}
	})
}

func TestTheLimitOfAHiddenParentCounts(t *testing.T) {
	for inherited, found := range map[int64]bool{limit: true, 2 * limit: false} {
		g := openIn(t, "4:memory:/ecs/task/container", map[string]any{
			"/memory/memory.limit_in_bytes": math.MaxInt64 &^ 4095, "/memory/memory.usage_in_bytes": 5 << 20,
			"/memory/memory.stat": fmt.Sprint("hierarchical_memory_limit ", inherited),
		})
		if (g != nil) != found || found && g.Room() != limit-5<<20 {
			t.Errorf("with an inherited limit of %d: %+v", inherited, g)
		}
	}
}
