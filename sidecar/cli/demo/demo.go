// Package demo runs sample backends in two clusters, three sidecars that gossip, and a
// script to edit, in one process.
package demo

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync"

	"outrider/sidecar/app"
	"outrider/sidecar/cli/live"
	"outrider/sidecar/config"
)

// Options configure the demo.
type Options struct {
	Out     io.Writer // receives all output, from one goroutine at a time
	Colours bool
	Host    string // the address to listen on: loopback, or in a container all interfaces
	Folder  string // folder of the script; "" is the working directory
	Version string
	// Token returns the token of an admin listener, as in app.Options.
	Token func(config.Admin) (app.Token, error)
	// Ports are preferred; zero values take any free port.
	Ports Ports
}

// token returns the token of the admin listener at an address, or "".
func (o Options) token(listen string) string {
	if o.Token == nil {
		return ""
	}
	token, err := o.Token(config.Admin{Listen: listen})
	if err != nil {
		return ""
	}
	return token.Text
}

// Ports are the ports that the demo prefers. It replaces one that is in use.
type Ports struct {
	Requests, Admin [3]int // of the sidecars
	Status, Control int
	Backends        [4]int
}

// DefaultPorts returns the program's usual ports and some next to them.
func DefaultPorts() Ports {
	return Ports{
		Requests: [3]int{6188, 6288, 6388}, Admin: [3]int{6189, 6289, 6389}, Status: 6190, Control: 6187,
		Backends: [4]int{6101, 6102, 6201, 6202},
	}
}

// Run runs the demo until ctx is done.
func Run(ctx context.Context, o Options) error {
	out := live.NewConsole(o.Out, o.Colours)
	script, err := findScript(o.Folder)
	if err != nil {
		return err
	}
	env, err := newEnvironment(o, out)
	if err != nil {
		return err
	}
	defer env.close()
	return runAll(ctx, o, env, script)
}

// runAll runs the parts until ctx is done or a sidecar fails.
func runAll(ctx context.Context, o Options, e *environment, found script) error {
	requests := live.NewRequests(e.out, e.names())
	var parts sync.WaitGroup
	defer parts.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	parts.Go(func() { e.run(ctx) })
	parts.Go(func() { requests.Run(ctx) })
	for _, one := range e.sidecars {
		if err := one.prepare(o, e, requests, found); err != nil {
			return err
		}
		parts.Go(func() { one.run(ctx) })
		if err := one.awaitOpen(); err != nil {
			return err
		}
	}
	e.printIntroduction(found, o.token(e.sidecars[0].admin.address()))
	stopped := context.AfterFunc(ctx, e.out.Silence) // what stops now says nothing new
	defer stopped()
	return e.wait(ctx)
}

// starterScript routes like the built-in rule.
//
//go:embed route.js
var starterScript []byte

// script is the file that the demo's sidecars run.
type script struct {
	path      string
	written   bool  // by this run
	elsewhere error // why it is in a temporary folder; else nil
}

// findScript returns the script of a clone if there is one, and else route.js, which it
// writes if the file does not exist. If the folder is read-only, as in some containers,
// the script goes to a temporary folder.
func findScript(folder string) (script, error) {
	inClone := join(folder, "scripts/default.js")
	if _, err := os.Stat(inClone); err == nil {
		return script{path: inClone}, nil
	}
	found, elsewhere := findStarter(folder)
	if elsewhere == nil {
		return found, nil
	}
	temporary, err := os.MkdirTemp("", "outrider-demo-")
	if err == nil {
		found, err = findStarter(temporary)
	}
	if err != nil {
		return script{}, fmt.Errorf("write a script to edit: %w; in a temporary folder: %w; start the demo in a writable directory", elsewhere, err)
	}
	found.elsewhere = elsewhere
	return found, nil
}

// findStarter returns route.js in a folder, and writes it if the file does not exist.
func findStarter(folder string) (script, error) {
	path := join(folder, "route.js")
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return script{path: path}, nil
	}
	if err != nil {
		return script{}, err
	}
	_, err = f.Write(starterScript)
	return script{path: path, written: true}, errors.Join(err, f.Close())
}

func join(folder, name string) string {
	if folder == "" || folder == "." {
		return "./" + name
	}
	return strings.TrimSuffix(folder, "/") + "/" + name
}
