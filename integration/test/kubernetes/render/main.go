// Render prints the manifests of the chart in a folder, for the tests on a real Kubernetes:
//
//	go run ./render FOLDER VALUES
package main

import (
	"fmt"
	"os"

	"helm.sh/helm/v4/pkg/engine"

	"outrider/integration/test/kubernetes"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "render:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 2 {
		return fmt.Errorf("want a chart's folder and values in YAML, got %q", args)
	}
	c, err := kubernetes.Load(args[0])
	if err != nil {
		return err
	}
	text, err := kubernetes.Render(engine.Engine{}, c, args[1])
	fmt.Print(text)
	return err
}
