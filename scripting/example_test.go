package scripting_test

import (
	"fmt"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/scripting"
	"outrider/scripting/cases"
)

// A script is loaded once, and then decides on each request. Package cases supplies the clusters
// and the requests here; a proxy implements [scripting.Clusters] and [scripting.Request] itself.
func Example() {
	const code = `
		function route(req) {
			return req.path.startsWith('/api/') ? 'api' : 'web';
		}`
	script, err := scripting.Load(scripting.Source{Name: "route.js", Code: []byte(code)}, scripting.Options{
		Log:     logrus.New(),
		Timeout: 5 * time.Second,
		Clusters: cases.NewSimulatedClusters([]cases.Cluster{
			{Name: "api", Backends: []string{"api:8080"}},
			{Name: "web", Backends: []string{"web:8080"}},
		}),
	})
	if err != nil {
		panic(err)
	}
	defer script.Close()

	for _, line := range []string{"GET /api/orders", "GET /about"} {
		request, err := cases.NewRequest(cases.RequestSpec{Line: line})
		if err != nil {
			panic(err)
		}
		fmt.Println(line, "goes to", script.Route(request).Cluster)
	}
	// Output:
	// GET /api/orders goes to api
	// GET /about goes to web
}
