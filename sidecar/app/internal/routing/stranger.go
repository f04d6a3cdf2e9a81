package routing

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/sirupsen/logrus"

	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/scripting/record"
	"outrider/sidecar/config"
	"outrider/sidecar/rollout"
)

// strangerIP is an address for documentation (RFC 5737). Many guards trust 127.0.0.1, which tests have.
const strangerIP = "203.0.113.1"

// describeStranger logs what a guard decides for GET / from a client without credentials. That is never a
// warning, since the page may be public.
func describeStranger(log logrus.FieldLogger, c *config.Config) error {
	subject, err := rollout.Subject(ScriptSettings(c))
	if err != nil {
		return err
	}
	subject.Options.Clusters = cases.NewSimulatedClusters(subject.Clusters)
	subject.Options.Mask = record.NewSecrets(c.Script.EnvValues, c.Script.Secrets).Mask()
	trial, err := scripting.LoadTrial(subject.Source, subject.Options)
	if err != nil {
		return err
	}
	defer trial.Close()
	request, err := strangerRequest(c)
	if err != nil {
		return err
	}
	assumption := ""
	d := trial.Decide(request, scripting.CallOptions{Answer: func(scripting.Question) string {
		assumption = "if ctx.ask returns 401, "
		return scripting.NewAnswer(http.StatusUnauthorized, nil, nil)
	}})
	log.Infof("%sGET / without credentials %s", assumption, describeResult(&d))
	return nil
}

// strangerRequest returns that request, on the first listener that leads to the script. It uses HTTPS,
// because many scripts redirect other requests before they check anything.
func strangerRequest(c *config.Config) (*cases.Request, error) {
	spec := cases.RequestSpec{Line: "GET https://localhost/", IP: strangerIP}
	if i := slices.IndexFunc(c.Listen, func(l config.Listener) bool { return l.Cluster == "" }); i >= 0 {
		spec.Listener = c.Listen[i].Name
	}
	return cases.NewRequest(spec)
}

func describeResult(d *scripting.Decision) string {
	result := "gets 404"
	switch {
	case d.Cluster != "":
		result = "is forwarded to " + d.Cluster
	case d.Respond != nil:
		result = fmt.Sprintf("gets %d", d.Respond.Status)
	case d.Err != nil:
		result = "gets 500"
	}
	if d.Err != nil {
		return fmt.Sprintf("%s, because the script fails: %v", result, d.Err)
	}
	return result
}
