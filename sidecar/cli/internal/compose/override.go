// Package compose adds sidecars to services of an existing compose project. It writes an
// override file, which compose reads after the project's own; deleting it removes the
// sidecars.
package compose

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"outrider/sidecar/config"
)

// Ports of the sidecar. Requests to In go to the app. The script routes the requests that
// the app sends to Out.
const (
	In  = 6187
	Out = 6188
)

// AdminPort returns the port of the admin API and the dashboard for the i-th sidecar of a file.
// Each has its own, because all of them are published on the same host.
func AdminPort(i int) int { return 6189 + i*distance }

// distance lies between the ports of the host that lead to different sidecars.
const distance = 100

// firstOwn to lastOwn are the ports of the sidecar, which an app next to it cannot use.
const firstOwn, lastOwn = In, 6191

// Target is a service that gets a sidecar, and the port that the app listens on in its
// container; 0 for a worker, which listens on none.
type Target struct {
	Service string
	Port    int
}

// ParseTarget reads SERVICE:PORT.
func ParseTarget(s string) (Target, error) {
	service, port, found := strings.Cut(s, ":")
	if !found || service == "" {
		return Target{}, fmt.Errorf("%q is not SERVICE:PORT, such as shop:3000, where the app listens on port 3000 in its container; only --services takes a worker without a port", s)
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
	// Underscores is for a compose that names its images project_service, not project-service.
	Underscores bool
	// Command is the command line of compose for the project without sidecars; "" means "docker compose".
	Command string
	// Folder holds a folder for each service with the configuration of its sidecar, as a
	// path relative to the compose file.
	Folder string
	// Outbound has the outbound listener of each service whose sidecar has one.
	Outbound map[string]*Outbound
	// Capture has, for each service whose port [Make] redirects, the port of its listener's key capture.
	Capture map[string]int
	// Gossip lets the sidecars of [Make] share health.
	Gossip bool
	// StartInterval makes the health checks of a [Holder] and its sidecar frequent only during a start. It needs Docker 25.
	StartInterval bool
	// Admin has the admin port of each service whose sidecar is configured already.
	Admin map[string]int
	// ShareHost lets several projects run on one host: the published ports of sidecars depend on the
	// project's name, and variables can change them. Otherwise they start at [AdminPort].
	ShareHost bool
	// Earlier holds the files of an earlier run.
	Earlier Earlier
	// Files are the project's further compose files, in the order in which they are merged.
	Files []string
	// Variables take precedence over those in the project's .env.
	Variables Variables
	// App is the command of the app for [Inside]; nil means that of the project or the image.
	App []string
	// Inspect returns an image of this machine, or [ErrNoImage].
	Inspect func(name string) (Image, error)
}

func (o Options) command() string {
	if o.Command == "" {
		return "docker compose"
	}
	return o.Command
}

// Override is the result of [Make], [Inside] or [Services].
type Override struct {
	Text     []byte
	Forms    map[string]Form // by service
	URLs     []string        // one for each target: where its port can be reached from the host; "" if no fixed port leads there
	Sidecars []Sidecar       // one for each target
	Notes    []string        // for the user, one line each
	Bypass   []string        // the traffic that passes no sidecar, one line each

	comments []string // notes on rare commands and cases, at the top of Text
}

// Sidecar holds what the configuration of a sidecar needs to match the override file.
type Sidecar struct {
	Admin     int  // the port of the admin listener
	Dashboard bool // that port is published

	Name  string // service.name; this and the following are set only by [Services]
	Join  string
	Calls []Call

	KeyFile   string            // gossip.secret_file
	OnAllDown map[string]string // by called service, where it is not the default
}

// Make creates the override file for the compose file with the given name and text. Each sidecar gets its
// own container. The error lists all problems.
func Make(file string, text []byte, targets []Target, o Options) (*Override, error) {
	p, err := load(file, text, o)
	if err != nil {
		return nil, err
	}
	g, err := p.planGossip(targets, o)
	if err != nil {
		return nil, err
	}
	result := &Override{Forms: map[string]Form{}}
	var plans []plan
	var notes, comments, bypass serviceNotes
	admins := p.adminPorts(o)
	err = p.each(targets, func(t Target, s *service) error {
		m, err := p.plan(t, s, g, o)
		if err == nil {
			err = m.checkCapture(s)
		}
		if err != nil {
			return err
		}
		result.Sidecars = append(result.Sidecars, Sidecar{Admin: m.publish(admins), Dashboard: true})
		m.notes = append(m.notes, clientNotes(t, o.Earlier.kept(t.Service), fmt.Sprintf(`app: "*:%d"`, t.Port))...)
		if m.form == Joined {
			m.notes = append(m.notes, m.startNote())
		}
		comments.add(t.Service, m.commandNotes()...)
		if m.capture != 0 {
			m.notes = append(m.notes, captureNotes(t)...)
		}
		bypass.add(t.Service, append(m.bypass, p.inboundBypass(m, s))...)
		if outbound := o.Outbound[t.Service]; outbound != nil {
			m.notes = append(m.notes, s.unreadFiles...)
			image, unknown := p.image(s, o)
			if unknown != nil {
				m.notes = append(m.notes, fmt.Sprintf("if the image of %s sets proxy variables, NODE_OPTIONS or JAVA_TOOL_OPTIONS, the override replaces them: %v", t.Service, unknown))
			}
			m.useOutbound(outbound, p.environment(s, image))
		} else {
			bypass.add(t.Service, outboundBypass(t))
		}
		plans = append(plans, m)
		result.Forms[t.Service] = m.form
		result.URLs = append(result.URLs, m.url)
		notes.add(t.Service, m.notes...)
		return p.checkCopy(s, asMapping(append(m.appVariables, m.sidecarVariables...)))
	})
	if err != nil {
		return nil, err
	}
	result.Notes, result.comments, result.Bypass = notes.lines(), comments.lines(), bypass.lines()
	result.Notes = append(result.Notes, p.buildContextNotes(targets, o)...)
	if g != nil {
		result.Notes = append(result.Notes, "sidecars that list the same backend under clusters now share its health; --gossip stays on until you run init with --force --gossip=false")
		result.comments = append(result.comments, p.profileNotes(targets, keyProvider(keyFolder))...)
	}
	result.comments = slices.Concat(result.comments, admins.notes(), p.pullNotes())
	result.Text, err = write(plans, result.comments, o)
	return result, err
}

// clientNotes returns the notes for an app whose clients now come through a sidecar. remedy is the setting that a
// configuration which stays may lack.
func clientNotes(t Target, kept configuration, remedy string) []string {
	notes := []string{fmt.Sprintf("if a proxy stands in front of %s, list it in trusted_proxies, or its forwarding headers are lost", t.Service)}
	if kept.mapping != nil && isLoopbackApp(kept.appAddress()) {
		notes = append(notes, fmt.Sprintf("requests through the sidecar reach %s from 127.0.0.1, so a page that it shows only to local clients opens to all; "+
			"unless it listens only on loopback, write %s in its outrider.yaml", t.Service, remedy))
	}
	return notes
}

// isLoopbackApp reports whether the sidecar reaches an app with this app.address on loopback.
func isLoopbackApp(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return address == "" || address == "auto" || err == nil && (host == "" || config.IsLocal(host))
}
