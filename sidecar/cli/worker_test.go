package cli

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"outrider/integration/tools/scripttest"
)

// A worker is a process that runs the commands of one test script in turn, because starting the program
// takes longer than most commands. Commands that start a sidecar or handle signals need `exec outrider`.
type worker struct {
	t       testscript.T
	calls   *json.Encoder // nil until the process has started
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

// cli ARGS...: is like `exec outrider ARGS...`, in the script's worker.
func runInWorker(ts *testscript.TestScript, neg bool, args []string) {
	w := ts.Value(workerName).(*worker)
	if w.calls == nil {
		w.start(ts)
	}
	ts.Check(w.calls.Encode(workerCall{Args: args, Env: variablesOf(ts), Dir: ts.MkAbs(".")}))
	var result workerResult
	ts.Check(w.results.Decode(&result))
	_, _ = ts.Stdout().Write(result.Stdout)
	_, _ = ts.Stderr().Write(result.Stderr)
	if (result.Code != 0) != neg {
		ts.Fatalf("unexpected exit code %d", result.Code)
	}
}

func (w *worker) start(ts *testscript.TestScript) {
	self, err := os.Executable()
	ts.Check(err)
	process := &exec.Cmd{Path: self, Args: []string{workerName}, Env: variablesOf(ts), Stderr: os.Stderr}
	calls, err := process.StdinPipe()
	ts.Check(err)
	results, err := process.StdoutPipe()
	ts.Check(err)
	ts.Check(process.Start())
	ts.Defer(func() {
		_ = calls.Close()
		if err := process.Wait(); err != nil { // such as after a data race
			w.t.Fatal("the worker has failed: ", err)
		}
	})
	w.calls, w.results = json.NewEncoder(calls), json.NewDecoder(results)
}

// variablesOf returns the script's environment, which testscript gives only to programs.
func variablesOf(ts *testscript.TestScript) []string {
	ts.Check(ts.Exec("env"))
	return strings.Split(strings.TrimSuffix(ts.ReadFile("stdout"), "\n"), "\n")
}

// serveCalls is the worker's main function.
func serveCalls() {
	scripttest.AllowLongTimeouts()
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
	result.Stdout = capture(&os.Stdout, func() {
		result.Stderr = capture(&os.Stderr, func() { result.Code = Run(c.Args) })
	})
	return result
}

// capture returns what f writes to a standard stream.
func capture(stream **os.File, f func()) []byte {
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
