package app

import (
	"context"

	"outrider/sidecar/rollout"
	"outrider/sidecar/watch"
)

// startFollowing runs follow until ctx is done or stop is called.
func (a *App) startFollowing(ctx context.Context) (stop func()) {
	ctx, stop = context.WithCancel(ctx)
	a.tasks.Go(func() { a.follow(ctx) })
	return stop
}

// follow applies changes of the configuration's and the script's files, until ctx is done. It is their
// only watcher, so files that are saved together are activated together.
func (a *App) follow(ctx context.Context) {
	w := a.newWatch()
	defer w.Close()
	var contents watch.Contents
	configuration := func() (watch.Snapshot, []string) { return a.lookAtConfiguration(&contents) }
	apply := func() {
		now, _ := configuration()
		_ = a.change(rollout.Automatic, now.Changed) // it logs its errors
	}
	w.Run(ctx, apply, configuration, a.lookAtScript, a.lookAtRefusedScript)
}

func (a *App) newWatch() *watch.Watch {
	if a.options.PollFiles {
		return watch.Polling()
	}
	w, err := watch.New()
	if err != nil {
		a.log.WithError(err).Warn("file system notifications are unavailable; changed files take a little longer to be noticed")
	}
	return w
}

func (a *App) lookAtConfiguration(contents *watch.Contents) (watch.Snapshot, []string) {
	if a.options.Read == nil {
		return watch.Snapshot{}, nil
	}
	return a.options.Read().Look(contents)
}

func (a *App) lookAtScript() (watch.Snapshot, []string) {
	if script := a.active.Load().route.Versions(); script != nil {
		return script.Look()
	}
	return watch.Snapshot{}, nil
}

// lookAtRefusedScript looks at what a refused or waiting configuration depends on: its script, and the active one,
// which a rollback may have replaced.
func (a *App) lookAtRefusedScript() (watch.Snapshot, []string) {
	a.reloading.Lock()
	defer a.reloading.Unlock()
	now, files := a.refusedFiles.Look()
	now.Changed = now.Changed || a.configIsPending() && a.scriptVersion() != a.refusedWith
	if first := a.active.Load().route.Pending(); first != nil && a.configWaits {
		turn, _ := first.Look()
		now.Changed = now.Changed || turn.Changed
	}
	return now, files
}
