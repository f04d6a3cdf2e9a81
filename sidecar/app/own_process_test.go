package app_test

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// onlyTest is the variable that names the test for which inOwnProcess has started this process.
const onlyTest = "TEST_IN_OWN_PROCESS"

// inOwnProcess reports whether the process runs only this test, so that no other test has left anything
// in its heap, goroutines or descriptors. If not, it runs the test in such a process, and the caller returns.
func inOwnProcess(t *testing.T) bool {
	t.Helper()
	if os.Getenv(onlyTest) == t.Name() {
		return true
	}
	t.Parallel()
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	test := exec.Command(binary, "-test.v", "-test.run=^"+strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^")+"$")
	for _, name := range []string{"test.timeout", "test.gocoverdir", "rapid.seed"} {
		test.Args = append(test.Args, "-"+name+"="+flag.Lookup(name).Value.String())
	}
	test.Env = append(os.Environ(), onlyTest+"="+t.Name())
	if out, err := test.CombinedOutput(); err != nil || !bytes.Contains(out, []byte("--- PASS: "+t.Name()+" ")) {
		t.Errorf("the test has not passed in its own process (%v):\n%s", err, out)
	}
	return false
}

// goroutinesIn returns the number of goroutines whose stack names a package or a function.
func goroutinesIn(name string) int {
	stacks := make([]byte, 64<<10)
	size := runtime.Stack(stacks, true)
	for size == len(stacks) {
		stacks = make([]byte, 4*size)
		size = runtime.Stack(stacks, true)
	}
	n := 0
	for one := range strings.SplitSeq(string(stacks[:size]), "\n\n") {
		if strings.Contains(one, name) {
			n++
		}
	}
	return n
}

// liveHeap returns the memory in use, in bytes.
func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // what a sync.Pool holds survives one collection
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
