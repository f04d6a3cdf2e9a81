package cli

import (
	"slices"
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

func TestStatusShowsAFolderUnlessPHPLacksBackends(t *testing.T) {
	t.Parallel()
	const unreadable, unresolved = "cannot read the folder /srv", "DNS has not answered yet"
	fpm := []admin.BackendStatus{{Name: "fpm:9000", Address: "fpm:9000", State: "up"}}
	for name, c := range map[string]struct {
		cluster admin.ClusterStatus
		want    []string
	}{
		"a folder":             {admin.ClusterStatus{Folder: "/srv", NeedsNoBackend: true}, []string{"web folder /srv up"}},
		"a missing folder":     {admin.ClusterStatus{Folder: "/srv", NeedsNoBackend: true, Reason: unreadable}, []string{"web folder /srv down " + unreadable}},
		"PHP":                  {admin.ClusterStatus{Folder: "/srv", Backends: fpm}, []string{"web folder /srv up", "web fpm:9000 up 0 0 0"}},
		"PHP, missing folder":  {admin.ClusterStatus{Folder: "/srv", Backends: fpm, Reason: unreadable}, []string{"web folder /srv down " + unreadable, "web fpm:9000 up 0 0 0"}},
		"PHP without a folder": {admin.ClusterStatus{Backends: fpm}, []string{"web fpm:9000 up 0 0 0"}},
		"PHP without backends": {admin.ClusterStatus{Folder: "/srv", Reason: unresolved}, []string{"web no address down " + unresolved}},
	} {
		var shown strings.Builder
		c.cluster.Name = "web"
		err := printStatus(&shown, admin.Status{Clusters: []admin.ClusterStatus{c.cluster}}, palette{})
		var rows []string
		for line := range strings.Lines(shown.String()) {
			if strings.HasPrefix(line, "web ") {
				rows = append(rows, strings.Join(strings.Fields(line), " "))
			}
		}
		if err != nil || !slices.Equal(rows, c.want) {
			t.Errorf("%s: got %q, %v\nwant %q", name, rows, err, c.want)
		}
	}
}
