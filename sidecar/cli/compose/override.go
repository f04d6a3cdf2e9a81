// Package compose adds a sidecar to a service of an existing compose file. It writes an
// override file, which compose reads after the compose file; deleting it removes the
// sidecar.
package compose

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Ports of the sidecar. Requests to In go to the app. The script routes the requests that
// the app sends to Out.
const (
	In  = 6187
	Out = 6188
)

// AdminPort returns the port of the admin API and the dashboard for the i-th sidecar of a file.
// Each has its own, because all of them are published on the same host.
func AdminPort(i int) int {
	const first, distance = 6189, 100
	return first + i*distance
}

// firstOwn to lastOwn are the ports of the sidecar, which an app next to it cannot use.
const firstOwn, lastOwn = In, 6191

// Target is a service that gets a sidecar, and the port that the app listens on in its
// container.
type Target struct {
	Service string
	Port    int
}

// ParseTarget reads SERVICE:PORT.
func ParseTarget(s string) (Target, error) {
	service, port, found := strings.Cut(s, ":")
	if !found || service == "" {
		return Target{}, fmt.Errorf("%q is not SERVICE:PORT, such as shop:3000, where the app listens on port 3000 in its container", s)
	}
	n, err := strconv.ParseUint(port, 10, 16)
	switch {
	case err != nil || n == 0:
		return Target{}, fmt.Errorf("%q: the port must be a number from 1 to 65535; use the one that the app listens on in its container", s)
	case firstOwn <= n && n <= lastOwn:
		return Target{}, fmt.Errorf("%q: the sidecar itself uses ports %d to %d; make the app listen on another one", s, firstOwn, lastOwn)
	}
	return Target{service, int(n)}, nil
}

// Sidecar returns the name of the sidecar's own service.
func (t Target) Sidecar() string { return t.Service + "-outrider" }

// Holder returns the name of the service that owns the network namespace.
func (t Target) Holder() string { return t.Service + "-network" }

// Form is a way for app and sidecar to share a network namespace.
type Form uint8

const (
	// Holder adds a third container that owns the network; app and sidecar join it. Each can be
	// restarted alone.
	Holder Form = iota
	// Joined makes the sidecar join the app's network. The service does not change, but the
	// sidecar has to restart whenever the app's container does.
	Joined
)

// Options configure the override file.
type Options struct {
	// Legacy is for docker-compose 1.x, which cannot remove a key from a service. If the
	// holder needs that, the sidecar joins the service instead.
	Legacy bool
	// Command is the command line of compose; "" means "docker compose".
	Command string
	// Folder holds a folder for each service with the configuration of its sidecar, as a
	// path relative to the compose file.
	Folder string
	// Outbound has the outbound listener of each service whose sidecar has one.
	Outbound map[string]*Outbound
}

func (o Options) command() string {
	if o.Command == "" {
		return "docker compose"
	}
	return o.Command
}

// Override is the result of [Make].
type Override struct {
	Text  []byte
	Forms map[string]Form // by service
	URLs  []string        // one for each target: where its sidecar can be reached from the host; "" if no literal port leads there
	Notes []string        // for the user, one line each
}

// Make creates the override file for the compose file with the given name and text. The
// error lists all problems.
func Make(file string, text []byte, targets []Target, o Options) (*Override, error) {
	project, err := parse(file, text)
	if err != nil {
		return nil, err
	}
	result := &Override{Forms: map[string]Form{}}
	var plans []plan
	var errs []error
	for i, t := range targets {
		if slices.ContainsFunc(targets[:i], func(other Target) bool { return other.Service == t.Service }) {
			errs = append(errs, fmt.Errorf("%s is listed twice; a sidecar serves only one port", t.Service))
			continue
		}
		p, err := project.plan(t, o)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		p.published, p.admin = In+i*(AdminPort(1)-AdminPort(0)), AdminPort(i)
		if p.form == Joined {
			p.url = fmt.Sprintf("http://127.0.0.1:%d", p.published)
		} else {
			p.publishAdmin()
		}
		if outbound := o.Outbound[t.Service]; outbound != nil {
			p.useOutbound(outbound, project.services[t.Service])
		}
		plans = append(plans, p)
		result.Forms[t.Service] = p.form
		result.URLs = append(result.URLs, p.url)
		result.Notes = append(result.Notes, p.notes...)
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	result.Text, err = write(plans, o)
	return result, err
}
