package bundle

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// Kubernetes writes each update of a ConfigMap or Secret to a new folder, such as ..2030_01_01_12_00_00.42,
// points the link ..data to it, and links each name in the volume to ..data/NAME. esbuild writes resolved
// paths into the bundle, so equal code would be another version after each update.
const volumeLink = "..data"

// withoutUpdateFolder returns the path by which a file of such a volume is known, and other paths unchanged.
func withoutUpdateFolder(path string) string {
	for _, dir := range withAncestors(path) {
		if volume := filepath.Dir(dir); strings.HasPrefix(filepath.Base(dir), "..") && isVolume(volume) {
			return filepath.Join(volume, strings.TrimPrefix(path, dir))
		}
	}
	return path
}

func isVolume(dir string) bool {
	_, err := os.Readlink(filepath.Join(dir, volumeLink))
	return err == nil
}

// hideUpdateFolders makes esbuild know the files of volumes by those paths. It must be the last resolver.
func (b *build) hideUpdateFolders(p api.PluginBuild) {
	if !slices.ContainsFunc(b.dirs, func(dir string) bool { return slices.ContainsFunc(withAncestors(dir), isVolume) }) {
		return
	}
	type resolving struct{}
	p.OnResolve(api.OnResolveOptions{Filter: `.*`}, func(a api.OnResolveArgs) (api.OnResolveResult, error) {
		if a.PluginData == (resolving{}) {
			return api.OnResolveResult{}, nil
		}
		found := p.Resolve(a.Path, api.ResolveOptions{Importer: a.Importer, ResolveDir: a.ResolveDir, Kind: a.Kind, PluginData: resolving{}})
		if path := withoutUpdateFolder(found.Path); len(found.Errors) == 0 && path != found.Path {
			return api.OnResolveResult{Path: path}, nil
		}
		return api.OnResolveResult{}, nil
	})
}
