package app

import (
	"io"
	"net"
	"path/filepath"

	"outrider/sidecar/app/internal/appsetup"
	"outrider/sidecar/app/internal/mirror"
	"outrider/sidecar/app/internal/override"
	"outrider/sidecar/app/internal/routing"
	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/cluster"
	"outrider/sidecar/config"
	"outrider/sidecar/health"
	"outrider/sidecar/internal/host/hostaddr"
	"outrider/sidecar/internal/memory/sockmem"
	"outrider/sidecar/internal/report/telemetry"
	"outrider/sidecar/internal/trust/acme"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy"
)

// New creates a sidecar. It loads the routing script and opens no sockets.
//
// The order of the steps matters. A part is handed the earlier parts that it needs, and a method value such as
// a.peers.Publish binds its part at once. To call a later part, it gets a function that looks that part up in
// the App, as func() { a.proxy.ReviewTunnels() } does.
func New(c *config.Config, o Options) (*App, error) {
	if err := o.Sockets.check(c); err != nil {
		return nil, err
	}
	if err := checkClustersFit(nil, c); err != nil {
		return nil, err
	}
	a := newApp(c, o)
	a.limitRecord(c) // It changes c, so it comes before the parts that read script.record.
	loop := newLoop(o.Dial)
	if err := a.wireBackends(c, loop); err != nil {
		return nil, err
	}
	a.wireRouting()      // It needs the clusters and the peers.
	a.wireObservers(c)   // The proxy, the admin listeners and the script report to them.
	a.wireProxy(c, loop) // It needs the clusters, the overrides and the observers.
	a.own.Hold()         // The app is not running yet. This calls back into the clusters.
	if err := a.wireListeners(c); err != nil {
		return nil, err
	}
	if err := a.loadRoute(c); err != nil { // It comes last, because it runs the script and its tests.
		return nil, err
	}
	return a, nil
}

// newApp returns a sidecar with the parts that need no other one.
func newApp(c *config.Config, o Options) *App {
	a := &App{
		options: o.withDefaults(), log: o.Log, process: newProcess(), readiness: make(chan struct{}, 1), gossip: c.Gossip,
		history: telemetry.NewHistory(),
		setup:   appsetup.New(o.Environment, true),
		acme:    acme.New(acme.Options{Log: o.Log, Folder: filepath.Join(c.StateDir, "acme"), RenewCheckInterval: o.RenewCheckInterval}),
	}
	if o.Listen == nil {
		a.addressWait = maxAddressWait
	}
	a.reloader = reloader{log: a.log, active: &a.active, load: o.Load, read: o.Read, activate: a.activate, followSecrets: a.followSecrets, begin: a.beginReload}
	return a
}

func (o Options) withDefaults() Options {
	if o.Listen == nil {
		o.Listen = func(_, address string) (net.Listener, error) { return net.Listen("tcp", address) }
	}
	if o.Stdout == nil {
		o.Stdout = io.Discard
	}
	if o.Token == nil {
		o.Token = func(config.Admin) (Token, error) { return Token{}, nil }
	}
	return o
}

func newLoop(dial stream.DialFunc) *stream.Loop {
	if dial == nil {
		return stream.NewLoop()
	}
	return stream.NewLoopOn(dial)
}

// wireBackends creates the clusters, after the three parts that they are handed: the identity for calls to
// services, the peers that share health, and the supervisor of the app.
func (a *App) wireBackends(c *config.Config, loop *stream.Loop) (err error) {
	if a.identity, err = newIdentity(c); err != nil {
		return err
	}
	if a.peers, err = a.newPeers(c); err != nil {
		return err
	}
	if a.own, err = a.newSupervisor(c); err != nil {
		return err
	}
	a.clusters, err = a.newClusters(c, loop)
	return err
}

// checkShare is the part of the file descriptors that health checks may use: a quarter.
const checkShare = 4

func (a *App) newClusters(c *config.Config, loop *stream.Loop) (*upstream.Registry, error) {
	o := health.Options{OnChange: a.healthChanged, Sockets: maxOpenFiles() / checkShare}
	if a.peers != nil {
		o.Publish, o.Report, o.Membership, o.LocalPeers = a.peers.Publish, a.peers.Report, a.peers.Membership, c.Gossip.ShareLoopback
	}
	return upstream.New(c, upstream.Options{
		Log: a.log, Go: a.tasks.Go, Health: o, Endpoint: a.peers.Endpoint, AppRunning: a.own.Running, Lookup: a.options.Lookup, Identity: a.identity,
		Names: a.options.BackendNames, Dial: a.options.Dial, Attempts: &a.attempts, Survivors: loop.Survivors, Forget: func(b *cluster.Backend) { a.proxy.Forget(b) },
		Memory: a.options.TotalMemory, Mirrors: mirror.Disclosure{Mask: a.mask, KeepsBodies: a.keepsBodies},
	})
}

// wireRouting creates the routes, still without a script, and the overrides, which share their rate limits.
func (a *App) wireRouting() {
	id, peers := a.peers.Rollouts()
	a.routes = routing.New(routing.Options{
		ID: id, Peers: peers, OnScriptChange: a.readinessChanged,
		Log: a.log, Go: a.tasks.Go, Clusters: a.clusters, Fleet: a.fleet(), BeforeLongWork: a.options.Processors.Raise,
		Metrics: func() *telemetry.Metrics { return a.observers.Load().metrics },
	})
	a.overrides = override.New(override.Options{
		Log: a.log, Go: a.tasks.Go, Clusters: a.clusters, Limits: &a.routes.Limits, Allowed: a.MayOverride, Selectable: a.reportedClusters,
		OnChange: func() { a.proxy.ReviewTunnels() }, Memory: a.options.Memory,
	})
}

// wireObservers creates the access log, the metrics and the record of requests.
func (a *App) wireObservers(c *config.Config) {
	a.accessLogs = accessLogs{log: a.log, stdout: a.options.Stdout, stdoutIsTerminal: a.options.StdoutIsTerminal, startTask: a.tasks.Go}
	to := a.newObservers(c, a.accessLogs.create(c), new(observers))
	to.setClusters(clusterLabels(c, c.ClusterNames()))
	a.observers.Store(to)
}

// wireProxy creates the proxy with its memory limits, and the captures, whose connections it serves.
func (a *App) wireProxy(c *config.Config, loop *stream.Loop) {
	o := &a.options
	if o.SocketMemory != nil || o.Container != nil {
		a.socketMemory = sockmem.New(o.TotalMemory, o.SocketMemory, o.Log)
		loop.LimitSocketMemory(a.socketMemory)
	}
	a.budget = loop.Budget()
	a.allowForReadAhead(c)
	settings := a.proxySettings(c, a.observers.Load())
	a.noteDiskLimit(settings)
	a.proxy = proxy.New(proxy.Options{
		Log: o.Log, Loop: loop, Memory: o.Container, Processors: o.Processors, Inject: a.overrides.Inject, AppStopsFirst: a.own != nil, MaxFiles: maxOpenFiles,
		OnFailure: a.clusters.BackendFailed, OnSuccess: a.clusters.BackendAnswered, OnStopping: a.clusters.BackendStopping,
		OnAbandoned: a.clusters.BackendAbandoned, OnNoBackend: a.clusters.FindBackend, OnUnrecorded: a.gaps.addUnrecorded, OnWake: a.own.NoteWaker,
	}, settings)
	a.captures = newCaptures(captureOptions{
		log: a.log, clusters: a.clusters, shuttingDown: &a.shuttingDown, listen: o.Listen, serve: a.serve, stopServing: a.proxy.Close,
		firstStart: appStartWait - hostaddr.NetworkAge(),
	})
}

// wireListeners creates the listeners with their certificates and rules. Run opens them.
func (a *App) wireListeners(c *config.Config) error {
	all, err := a.newListeners(c, new(listeners), a.observers.Load())
	if err != nil {
		return err
	}
	if err := a.prepareOutbound(c, all, a.clusters.Current()); err != nil {
		return err
	}
	a.listeners.Store(all)
	return nil
}

// loadRoute loads the script, after the tokens that it may verify, and makes the configuration the active one.
func (a *App) loadRoute(c *config.Config) error {
	tokens, err := a.routes.NewTokens(c)
	if err != nil {
		return err
	}
	a.routes.UseTokens(tokens)
	route, err := a.routes.NewRoute(routing.Configuration{Config: c, Clusters: a.clusters.Current(), Tokens: tokens})
	if err != nil {
		return err
	}
	a.active.Store(newActive(c, route))
	return nil
}
