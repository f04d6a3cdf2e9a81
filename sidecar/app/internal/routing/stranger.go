package routing

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/scripting/record"
	"outrider/sidecar/config"
	"outrider/sidecar/rollout"
)

const (
	// strangerIP is an address for documentation (RFC 5737). Many guards trust 127.0.0.1, which tests have.
	strangerIP = "203.0.113.1"
	// unknownPath stands for the paths that the script has no rule for.
	unknownPath = "/no-such-page"
	// maxPrefixes limits the output, since script.data may hold thousands of prefixes.
	maxPrefixes = 50
)

// describeStranger logs what a guard decides for a client without credentials: at /, at an unknown path, at each
// prefix that it passes to req.pathIn in any of these calls, and at each text that its code compares with the path.
// No result is a warning, since the page may be public. It returns the script's warnings after these calls.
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
	s := stranger{log: log, config: c, trial: trial, mask: secrets.MaskText()}
	err = s.visitAll()
	return trial.Warnings(), err
}

// A stranger sends requests without credentials to a guard.
type stranger struct {
	log    logrus.FieldLogger
	config *config.Config
	trial  *scripting.Trial
	mask   func(string) string
	// warned lists the warnings so far, so that each is logged once.
	warned []string
}

func (s *stranger) visitAll() error {
	paths := []scripting.Prefix{{Path: "/"}, {Path: unknownPath}}
	limit, incomplete := len(paths)+maxPrefixes, false
	for i := 0; i < len(paths); i++ { // the list grows
		o, err := s.visit(paths[i])
		if err != nil {
			return err
		}
		found := o.Prefixes
		if i == len(paths)-1 { // these come last, so that a table of redirects leaves room for the prefixes
			found = append(found, slices.DeleteFunc(o.Compared, cannotBeAPath)...)
		}
		for _, prefix := range found {
			switch {
			case slices.ContainsFunc(paths, func(known scripting.Prefix) bool { return known.Path == prefix.Path }):
			case len(paths) < limit:
				paths = append(paths, prefix)
			default:
				incomplete = true
			}
		}
	}
	if incomplete {
		s.log.Infof("only the first %d prefixes and paths of the script were tried; write tests for the others", maxPrefixes)
	}
	return nil
}

func cannotBeAPath(text scripting.Prefix) bool { return strings.ContainsAny(text.Path, "?#") }

// visit logs the result for one path, and returns what the script has done.
func (s *stranger) visit(at scripting.Prefix) (*scripting.Observation, error) {
	shown := escapePath(s.mask(at.Path))
	if at.Secret {
		shown = "(a secret or computed prefix)"
	}
	request, err := strangerRequest(s.config, escapePath(at.Path))
	if err != nil {
		return nil, err
	}
	assumption := ""
	o := s.trial.Observe(request, scripting.CallOptions{Answer: func(scripting.Question) string {
		assumption = "if ctx.ask returns 401, "
		return scripting.NewAnswer(http.StatusUnauthorized, nil, nil)
	}})
	s.log.Infof("%sGET %s without credentials %s", assumption, shown, describeResult(&o.Decision, at.Secret))
	if o.Unfinished != nil && !slices.Contains(s.warned, o.Unfinished.Error()) {
		s.warned = append(s.warned, o.Unfinished.Error())
		s.log.Warn(o.Unfinished.Error())
	}
	return &o, nil
}

// escapePath returns a prefix as a client would send it. Escapes that it already has stay as they are.
func escapePath(prefix string) string {
	var path strings.Builder
	for i, c := range []byte(prefix) {
		_, err := url.PathUnescape(prefix[i:min(i+len("%00"), len(prefix))])
		if c <= ' ' || c > '~' || c == '%' && err != nil {
			fmt.Fprintf(&path, "%%%02X", c)
		} else {
			path.WriteByte(c)
		}
	}
	return path.String()
}

// strangerRequest returns a request on the first listener that leads to the script. It uses HTTPS,
// because many scripts redirect other requests before they check anything.
func strangerRequest(c *config.Config, path string) (*cases.Request, error) {
	spec := cases.RequestSpec{Line: "GET https://localhost" + path, IP: strangerIP}
	if i := slices.IndexFunc(c.Listen, func(l config.Listener) bool { return l.Cluster == "" }); i >= 0 {
		spec.Listener = c.Listen[i].Name
	}
	return cases.NewRequest(spec)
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
