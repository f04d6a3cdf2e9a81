package config

import "testing"

func TestOnlyAScriptThatIsNoGuardFailsOverToTheDefaultCluster(t *testing.T) {
	const remedy = "remove on_error, or write guard: false if the script checks no access"
	for keys, row := range map[string]struct {
		guard   bool
		onError string
		want    report
	}{
		"":                              {true, OnErrorFail, report{}},
		"guard: true":                   {true, OnErrorFail, report{}},
		"guard: false":                  {false, "one", report{}},
		"guard: false, on_error: fail":  {false, OnErrorFail, report{}},
		"guard: false, secrets: [KEY]":  {false, "one", report{}},
		"on_error: one":                 {true, "one", report{}},
		"on_error: one, guard: true":    {want: report{fault: remedy}},
		"on_error: one, secrets: [KEY]": {want: report{fault: remedy}},
	} {
		t.Run(keys, func(t *testing.T) {
			yaml := "default_cluster: one\nscript: { file: route.js, " + keys + " }\n" + clusterOne("")
			c, err := Load(Source{Env: []string{"KEY=sesame"}, Files: projectWith(yaml, "route.js")})
			row.want.check(t, c, err)
			if err == nil && (c.Script.Guard != row.guard || c.Script.OnError != row.onError) {
				t.Errorf("guard is %t, on_error is %s", c.Script.Guard, c.Script.OnError)
			}
		})
	}
}
