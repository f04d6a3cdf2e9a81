package kubernetes

import (
	"context"
	"maps"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
)

// Load returns the chart in a folder, with the library chart as its dependency. The working directory
// must be that of this package.
func Load(folder string) (*chart.Chart, error) {
	library, err := loader.LoadDir("../../deploy/helm/outrider")
	if err != nil {
		return nil, err
	}
	c, err := loader.LoadDir(folder)
	if err != nil {
		return nil, err
	}
	c.AddDependency(library)
	return c, nil
}

// Render returns the manifests of a chart, with values in YAML that are laid over the chart's own. With
// the zero Engine it works as helm template does.
func Render(e engine.Engine, c *chart.Chart, values string) (string, error) {
	given, err := loader.LoadValues(strings.NewReader(values))
	if err != nil {
		return "", err
	}
	all, err := util.ToRenderValues(c, given, common.ReleaseOptions{Name: "test", Namespace: "default", IsInstall: true}, nil)
	if err != nil {
		return "", err
	}
	files, err := e.RenderWithContext(context.Background(), c, all)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text.WriteString("\n---\n" + files[name])
	}
	return text.String(), nil
}
