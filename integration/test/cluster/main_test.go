package cluster_test

import (
	"bufio"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"outrider/integration/testkit/testcache"
)

const node = "node/node.sh"

var (
	kubeContext = flag.String("context", "", "use the cluster of this kubectl context, and no node of our own")
	loadCommand = flag.String("load", "", "with -context: the command that imports an image archive, such as kind load image-archive")
	binary      = flag.String("program", "", "test this static outrider binary instead of building one")
	updates     = flag.Int("updates", 2, "the number of rolling updates in each test of them")
	keep        = flag.Bool("keep", false, "leave each test's namespace in the cluster")
)

// tag is the tag of this run's images. It is new, so that no cluster has an older image under it.
var tag = "t" + strings.ToLower(rand.Text()[:8])

func TestMain(m *testing.M) {
	testcache.Disable()
	flag.Parse()
	if err := run(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(m *testing.M) error {
	if (*kubeContext == "") != (*loadCommand == "") {
		return errors.New("name both a cluster and the command that imports images into it: make cluster CONTEXT=kind-kind LOAD='kind load image-archive'")
	}
	folder, err := os.MkdirTemp("", "outrider")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	archives, err := buildImages(folder)
	if err != nil {
		return err
	}
	if *kubeContext == "" && exec.Command(node, "running").Run() != nil {
		stop, err := startNode()
		if err != nil {
			return err
		}
		defer stop()
	}
	version, err := output(kubectl("version"))
	if err != nil {
		return err
	}
	fmt.Print(version)
	for _, archive := range archives {
		if _, err := output(loadImage(archive)); err != nil {
			return err
		}
	}
	m.Run()
	return nil
}

// startNode starts a node that ends with stop or with this process, however that ends.
func startNode() (stop func(), err error) {
	command := exec.Command(node, "run")
	command.Stderr = os.Stderr
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not interrupt its cleanup
	in, err := command.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := command.Start(); err != nil {
		return nil, err
	}
	if !bufio.NewScanner(out).Scan() {
		return nil, fmt.Errorf("start the node: %w", command.Wait())
	}
	return func() {
		in.Close()
		command.Wait()
	}, nil
}

// kubectl returns a command for the named cluster or else our node, never for the current context.
func kubectl(args ...string) *exec.Cmd {
	if *kubeContext != "" {
		return exec.Command("kubectl", append([]string{"--context=" + *kubeContext}, args...)...)
	}
	return exec.Command(node, append([]string{"kubectl"}, args...)...)
}

func loadImage(archive string) *exec.Cmd {
	if *kubeContext != "" {
		return exec.Command("sh", "-c", *loadCommand+` "$0"`, archive)
	}
	return exec.Command(node, "load", archive)
}

// output runs a command and returns its standard output. The error has all that it printed.
func output(command *exec.Cmd) (string, error) {
	var stderr strings.Builder
	command.Stderr = &stderr
	text, err := command.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", strings.Join(command.Args, " "), err, text, &stderr)
	}
	return string(text), err
}
