package cli

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// A worker is a process that runs commands in turn, because starting the program takes longer than most
// commands. Those that start a sidecar or handle signals need `exec outrider`.
type worker struct {
	calls   *json.Encoder
	results *json.Decoder
}

// workerName is the name under which the test binary acts as a worker.
const workerName = "outrider-worker"

type workerCall struct {
	Args, Env []string
	Dir       string
}

type workerResult struct {
	Stdout, Stderr []byte
	Code           int
}

// A workerPool has as many workers as commands have run at once. They end with the test.
type workerPool struct {
	t *testing.T

	mu   sync.Mutex
	idle []*worker
}

// cli ARGS...: is like `exec outrider ARGS...`, in a worker.
func (p *workerPool) cli(ts *testscript.TestScript, neg bool, args []string) {
	w := p.takeIdle()
	if w == nil {
		w = p.start(ts)
	}
	ts.Check(w.calls.Encode(workerCall{Args: args, Env: variablesOf(ts), Dir: ts.MkAbs(".")}))
	var result workerResult
	ts.Check(w.results.Decode(&result))
	p.release(w)
	_, _ = ts.Stdout().Write(result.Stdout)
	_, _ = ts.Stderr().Write(result.Stderr)
	if (result.Code != 0) != neg {
		ts.Fatalf("unexpected exit code %d", result.Code)
	}
}

func (p *workerPool) takeIdle() (w *worker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.idle) - 1; last >= 0 {
		w, p.idle = p.idle[last], p.idle[:last]
	}
	return w
}

func (p *workerPool) release(w *worker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, w)
}

func (p *workerPool) start(ts *testscript.TestScript) *worker {
	self, err := os.Executable()
	ts.Check(err)
	process := &exec.Cmd{Path: self, Args: []string{workerName}, Env: variablesOf(ts), Stderr: os.Stderr}
	calls, err := process.StdinPipe()
	ts.Check(err)
	results, err := process.StdoutPipe()
	ts.Check(err)
	ts.Check(process.Start())
	p.t.Cleanup(func() {
		_ = calls.Close()
		if err := process.Wait(); err != nil { // such as after a data race
			p.t.Errorf("a worker has failed: %v", err)
		}
	})
	return &worker{json.NewEncoder(calls), json.NewDecoder(results)}
}

// variablesOf returns the script's environment, which testscript gives only to programs. Starting env to
// print it would take longer than most commands, so this reads the unexported field.
func variablesOf(ts *testscript.TestScript) []string {
	var variables []string
	for _, variable := range reflect.ValueOf(ts).Elem().FieldByName("env").Seq2() {
		variables = append(variables, variable.String())
	}
	return append(variables, "PWD="+ts.MkAbs("."))
}

// serveCalls is the worker's main function.
func serveCalls() {
	calls, results := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for calls.More() {
		var call workerCall
		must(calls.Decode(&call))
		must(results.Encode(call.run()))
	}
}

func (c workerCall) run() (result workerResult) {
	must(os.Chdir(c.Dir))
	os.Clearenv()
	for _, variable := range c.Env {
		name, value, _ := strings.Cut(variable, "=")
		must(os.Setenv(name, value))
	}
	result.Stdout = outputOf(&os.Stdout, func() {
		result.Stderr = outputOf(&os.Stderr, func() { result.Code = Run(c.Args) })
	})
	return result
}

// outputOf returns what f writes to a standard stream.
func outputOf(stream **os.File, f func()) []byte {
	reader, writer, err := os.Pipe()
	must(err)
	defer reader.Close()
	written := make(chan []byte)
	go func() {
		text, _ := io.ReadAll(reader)
		written <- text
	}()
	original := *stream
	*stream = writer
	f()
	*stream = original
	must(writer.Close())
	return <-written
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
