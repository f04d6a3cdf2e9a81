package app

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/admin"
	"outrider/sidecar/config"
)

// adminListener serves operators: the status or the admin endpoints.
type adminListener struct {
	key     string // key is "status" or "admin", the section of the configuration.
	address string
	handler http.Handler
	net     net.Listener // net is nil until it is open.

	token    Token                // The handler accepts this token.
	lock     *admin.TokenVerifier // lock checks the same token on proxied requests, for debug headers.
	sessions *admin.Sessions      // These belong to browsers that logged in with a link; see Dashboard.
	admin    config.Admin         // The handler was built from these settings.
	server   *adminServer         // server is nil until it is started.
}

// adminServer is a running admin listener. A reload replaces its handler, not its socket.
type adminServer struct {
	handler atomic.Pointer[http.Handler]
	stop    context.CancelFunc
}

// ServeHTTP implements http.Handler.
func (s *adminServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	(*s.handler.Load()).ServeHTTP(w, r)
}

// Token authorises requests to the admin listener.
type Token struct {
	Text string
	// Local is a second token, for the command line of this machine. It is optional.
	Local string
	// Publish writes the token to the place where the command line looks for it. It is called after the listener was
	// opened. After an error the sidecar runs on. It may be nil.
	Publish func() error
	// Withdraw is called when a reload closes the listener, and when the sidecar ends. It may be nil.
	Withdraw func()
}

// newAdminListeners returns the status and admin listeners of a configuration. It reuses those
// of now that have the same address.
func (a *App) newAdminListeners(c *config.Config, now *listeners, to *observers) ([]*adminListener, error) {
	var all []*adminListener
	if c.Status.Listen != "" {
		d := now.adminListenerAt("status", c.Status.Listen)
		d.handler = admin.WithDrainHook(admin.StatusHandler(a, to.metrics.Handler()), a, string(c.Status.DrainToken), a.log)
		all = append(all, d)
	}
	if c.Admin.Listen != "" {
		token, err := a.options.Token(c.Admin)
		if err != nil {
			return nil, err
		}
		d := now.adminListenerAt("admin", c.Admin.Listen)
		if d.sessions == nil || d.token.Text != token.Text {
			d.sessions = admin.NewSessions()
		}
		if d.handler == nil || d.token.Text != token.Text || !reflect.DeepEqual(d.admin, c.Admin) {
			d.handler = a.withAllProcessors(admin.Handler(admin.Options{
				Sidecar: a, Rewind: a.Rewind, Token: token.Text, LocalToken: token.Local, Hosts: c.Admin.Hosts, Loopback: isLoopback(c.Admin.Listen), Log: a.log,
				Edit: c.Admin.Edit, Pprof: c.Admin.Pprof, Sessions: d.sessions,
				Verify: a.verify, VerifyMirrors: a.verifyMirrors, ResetVerify: a.resetVerify,
			}))
		}
		if d.lock == nil || d.token.Text != token.Text {
			d.lock = admin.NewTokenVerifier(token.Text)
		}
		d.token, d.admin = token, c.Admin
		all = append(all, d)
	}
	return all, nil
}

// adminListenerAt returns a copy of the listener with this key and address, or a new one.
func (e *listeners) adminListenerAt(key, address string) *adminListener {
	same := func(d *adminListener) bool { return d.key == key && d.address == address }
	if i := slices.IndexFunc(e.admin, same); i >= 0 {
		return new(*e.admin[i])
	}
	return &adminListener{key: key, address: address}
}

func (a *App) openAdminListener(d *adminListener, leaving []net.Listener) (net.Listener, error) {
	ln, err := a.listen(d.key, d.address, leaving)
	if err != nil {
		return nil, fmt.Errorf("%s.listen cannot use %s: %w; set it or OUTRIDER_%s__LISTEN to another address, or to \"\" for none", d.key, d.address, err, strings.ToUpper(d.key))
	}
	return ln, nil
}

// adminShare is the part of the file descriptors that the status or the admin listener may use: an eighth.
const adminShare = 8

// startAdminListener starts to serve, or replaces the handler of a listener that is being
// served.
func (a *App) startAdminListener(d *adminListener) {
	if d.server != nil {
		d.server.handler.Store(&d.handler)
		return
	}
	ctx, stop := context.WithCancel(a.ctx)
	d.server = &adminServer{stop: stop}
	d.server.handler.Store(&d.handler)
	a.tasks.Go(func() {
		defer stop()
		if err := admin.Serve(ctx, d.net, d.server, a.log, maxOpenFiles()/adminShare); err != nil {
			a.log.WithFields(logrus.Fields{"listener": d.key, logrus.ErrorKey: err}).Error("a listener has stopped")
		}
	})
}

func (d *adminListener) stop() {
	d.server.stop()
	d.withdrawToken()
}

func (d *adminListener) withdrawToken() {
	if d.token.Withdraw != nil {
		d.token.Withdraw()
	}
}

// publishTokens publishes the tokens of the listeners that were opened. Without a place for them,
// such as in a container with a read-only file system, requests are served all the same.
func (e *listeners) publishTokens(log logrus.FieldLogger) {
	for _, d := range e.admin {
		if d.token.Publish == nil {
			continue
		}
		if err := d.token.Publish(); err != nil {
			log.WithError(err).Warn("commands that need the admin token, such as outrider reload, cannot find it: set admin.token_file, or TMPDIR to a writable directory")
		}
	}
}

func (e *listeners) withdrawTokens() {
	for _, d := range e.admin {
		d.withdrawToken()
	}
}

// Dashboard returns a link that logs one browser in to the dashboard, or "" without an admin
// listener. It may be called after Options.OnOpen.
func (a *App) Dashboard() string {
	for _, d := range a.listeners.Load().admin {
		if d.sessions == nil || d.net == nil {
			continue
		}
		if link, err := admin.Link(d.net.Addr().String(), d.sessions.Invite()); err == nil {
			return link
		}
	}
	return ""
}

// isLoopback reports whether a listen address can be reached from this machine only.
func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && config.IsLoopback(host)
}

// withAllProcessors prepares for the requests to the admin listener that may build or run a script.
// Those that only look, as an open dashboard does all the time, leave the processors as they are.
func (a *App) withAllProcessors(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			a.options.Processors.Raise()
		}
		h.ServeHTTP(w, r)
	})
}
