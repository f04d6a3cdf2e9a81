package routing

import (
	"fmt"
	"slices"

	"github.com/sirupsen/logrus"

	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/scripting/record"
	"outrider/sidecar/config"
	"outrider/sidecar/rollout"
)

// describeStranger logs what a guard decides for a client without credentials, on the first listener that leads to the
// script. No result is a warning, since the page may be public. It returns the script's warnings after these calls.
func describeStranger(log logrus.FieldLogger, c *config.Config) (warnings []string, err error) {
	subject, err := rollout.Subject(ScriptSettings(c))
	if err != nil {
		return nil, err
	}
	subject.Options.Clusters = cases.NewSimulatedClusters(subject.Clusters)
	secrets := record.NewSecrets(c.Script.EnvValues, c.Script.Secrets)
	subject.Options.Mask, subject.Options.ExpectUnset = secrets.Mask(), true
	trial, err := scripting.LoadTrial(subject.Source, subject.Options)
	if err != nil {
		return nil, err
	}
	defer trial.Close()
	stranger := cases.Stranger{Trial: trial}
	if i := slices.IndexFunc(c.Listen, func(l config.Listener) bool { return l.Cluster == "" }); i >= 0 {
		stranger.Listener = c.Listen[i].Name
	}
	visits, incomplete, err := stranger.VisitAll()
	logVisits(log, visits, secrets.MaskText())
	if incomplete {
		log.Infof("only the first %d prefixes and paths of the script were tried; write tests for the others", cases.MaxVisited)
	}
	return trial.Warnings(), err
}

func logVisits(log logrus.FieldLogger, visits []cases.Visit, mask func(string) string) {
	var warned []string
	for i := range visits {
		v := &visits[i]
		assumption, shown := "", cases.EscapePath(mask(v.At.Path))
		if v.At.Secret {
			shown = "(a secret or computed prefix)"
		}
		if v.Asked {
			assumption = "if ctx.ask returns 401, "
		}
		log.Infof("%sGET %s without credentials %s", assumption, shown, describeResult(&v.Decision, v.At.Secret))
		if v.Unfinished != nil && !slices.Contains(warned, v.Unfinished.Error()) {
			warned = append(warned, v.Unfinished.Error())
			log.Warn(v.Unfinished.Error())
		}
	}
}

// describeResult leaves out the error for a secret path, which it may quote.
func describeResult(d *scripting.Decision, secret bool) string {
	result := "gets 404"
	switch {
	case d.Cluster != "":
		result = "is forwarded to " + d.Cluster
	case d.Respond != nil:
		result = fmt.Sprintf("gets %d", d.Respond.Status)
	case d.Err != nil:
		result = "gets 500"
	}
	if d.Err != nil && secret {
		return result + ", because the script fails"
	}
	if d.Err != nil {
		return fmt.Sprintf("%s, because the script fails: %v", result, d.Err)
	}
	return result
}
