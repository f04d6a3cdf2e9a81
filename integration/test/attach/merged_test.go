package attach_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"
)

// secret is the value of variables that must stay references.
const secret = "hunter2"

// mergedProjects returns projects of several files, each with the services shop:3000 and orders:8080.
func mergedProjects() map[string]map[string]string {
	const orders = "\n  orders: { image: orders, hostname: orders }\n"
	return map[string]map[string]string{
		"an override file": {
			"compose.yaml":          "services:\n  shop: { image: shop, ports: ['80:3000'], command: a, networks: [default], extra_hosts: { db: 10.0.0.1 } }" + orders,
			"compose.override.yaml": "services:\n  shop: { ports: ['80:3000', '6189:9'], entrypoint: \"sh -c 'b ${SECRET} $$HOME'\", networks: { default: { aliases: [s] } }, extra_hosts: ['${SECRET}:10.0.0.2'] }",
			".env":                  "SECRET=" + secret,
		},
		"COMPOSE_FILE": {
			"base.yaml": "services:\n  shop: { image: shop, ports: ['${PORT:-1}:3000'], hostname: '${SECRET}', dns: 10.0.0.53 }" + orders,
			"dev.yaml":  "services:\n  shop: { entrypoint: [run, '--token=${SECRET}'], dns: [10.0.0.54], stop_signal: SIGINT, stop_grace_period: 1m }",
			".env":      "COMPOSE_FILE=base.yaml:dev.yaml\nPORT=8123\nSECRET='" + secret + "'",
		},
		"extends and anchors": {
			"compose.yaml":    "x-a: &a { command: [one], profiles: [web] }\nservices:\n  shop: { <<: *a, command: [two], extends: { file: lib/common.yaml, service: web }, ports: ['81:3000'] }" + orders,
			"lib/common.yaml": "services:\n  base: { image: shop, entrypoint: [tini, --], expose: [3000] }\n  web: { extends: base, ports: ['80:3000'], healthcheck: { test: [CMD, ok] } }",
		},
		"networks with the names of keys, and from variables": {
			"compose.yaml": "services:\n  base: { image: shop, networks: { test: { aliases: [a] }, command: { aliases: [b] } } }\n" +
				"  shop: { extends: base, networks: [test, command, '${NET}', default] }" + orders + "networks: { test: , command: , front: }",
			".env": "NET=front",
		},
		"include": {
			"compose.yaml":      "include: [shop/compose.yaml]\nservices:" + orders,
			"shop/compose.yaml": "services:\n  shop: { image: '${IMAGE}', ports: [{ target: 3000, published: '80' }], volumes: ['./data:/data'] }",
			"shop/.env":         "IMAGE=shop",
		},
	}
}

// init reads a project with its own code. What it writes has to fit the project as Docker Compose reads it.
func TestAMergedProjectChangesOnlyAsIntended(t *testing.T) {
	for name, files := range mergedProjects() {
		for _, form := range []string{"--compose-v2", "--compose-v1", "--compose-v2 --services", "--compose-v1 --services"} {
			t.Run(name+" "+form, func(t *testing.T) {
				dir := t.TempDir()
				for file, text := range files {
					writeFile(t, filepath.Join(dir, file), text)
				}
				before, err := loadFiles(dir, nil)
				if err != nil {
					t.Fatal(err)
				}
				said, err := initIn(t, dir, strings.Fields(form+" --compose=shop:3000 --compose=orders:8080")...)
				if err != nil {
					t.Fatalf("%v\n%s", err, said)
				}
				compare(t, dir, before, said, "shop", "orders")
				if _, err := os.Stat(filepath.Join(dir, "shop")); strings.HasPrefix(form, "--compose-v1") && err != nil { // 1.x lacks !reset, attach and include
					command := compose(append(printedFiles(said), "--profile", "web", "config", "--quiet")...)
					command.Dir = dir
					if text, err := command.CombinedOutput(); err != nil {
						t.Errorf("%v\n%s", err, text)
					}
				}
			})
		}
	}
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil { //nolint:gosec // one is a script
		t.Fatal(err)
	}
}

// initIn runs init with a docker whose images all have the entrypoint "entry" and the command "serve $HOME".
func initIn(t *testing.T, dir string, arguments ...string) (string, error) {
	t.Helper()
	bin := t.TempDir()
	writeFile(t, filepath.Join(bin, "docker"), "#!/bin/sh\n"+`[ $1 = image ] && echo '{"Config": {"Entrypoint": ["entry"], "Cmd": ["serve", "$HOME"]}}'`)
	command := exec.Command(binary, append([]string{"init"}, arguments...)...)
	command.Dir, command.Env = dir, append(os.Environ(), "PATH="+bin)
	text, err := command.CombinedOutput()
	return string(text), err
}

// printedFiles returns the -f arguments of the command with which init says to start the project.
func printedFiles(said string) []string {
	return strings.Fields(regexp.MustCompile(`(?m)^  docker.compose(.*) up -d$`).FindStringSubmatch(said)[1])
}

func loadFiles(dir string, arguments []string) (*types.Project, error) {
	var files []string
	for _, word := range arguments {
		if word != "-f" {
			files = append(files, filepath.Join(dir, word))
		}
	}
	inDir := func(o *cli.ProjectOptions) error { // instead of the working directory
		if listed := o.Environment["COMPOSE_FILE"]; listed != "" {
			o.Environment["COMPOSE_FILE"] = dir + "/" + strings.ReplaceAll(listed, ":", ":"+dir+"/")
		}
		return nil
	}
	o, err := cli.NewProjectOptions(files, cli.WithWorkingDirectory(dir), cli.WithEnvFiles(), cli.WithDotEnv, inDir, cli.WithConfigFileEnv, cli.WithDefaultConfigPath,
		cli.WithName("attached"), cli.WithProfiles([]string{"*"}), cli.WithoutEnvironmentResolution)
	if err != nil {
		return nil, err
	}
	return o.LoadProject(context.Background())
}

// compare checks the project that init has left in a folder against the one before.
func compare(t *testing.T, dir string, before *types.Project, said string, targets ...string) {
	t.Helper()
	after, err := loadFiles(dir, printedFiles(said))
	if err != nil {
		t.Fatal(err)
	}
	for name, was := range before.Services {
		is := after.Services[name]
		holder, held := after.Services[name+"-network"]
		switch {
		case !slices.Contains(targets, name):
			expectSame(t, name, was, is)
		case held:
			expectSame(t, name+": the network", networkOf(was), networkOf(holder))
			expectAliases(t, was, holder)
			expectSame(t, name+": what stays of it", networkOf(types.ServiceConfig{}), networkOf(is))
		case slices.Contains(is.Entrypoint, "/outrider/outrider"):
			expectSame(t, name+": the command line", commandLine(was), slices.Concat(is.Entrypoint[5:], is.Command))
			expectDeclaredCommand(t, is)
			expectSame(t, name+": health check and networks", []any{was.HealthCheck, networkOf(was)[0]}, []any{is.HealthCheck, networkOf(is)[0]})
		}
	}
	was, is := hostPorts(before), hostPorts(after)
	for port := range is {
		if is[port] > max(1, was[port]) {
			t.Errorf("port %s is published %d times", port, is[port])
		}
	}
	for port := range was {
		if is[port] == 0 {
			t.Errorf("port %s is no longer published", port)
		}
	}
	expectNoSecret(t, dir)
}

func expectAliases(t *testing.T, was, holder types.ServiceConfig) {
	t.Helper()
	for name, network := range was.Networks {
		if network == nil || holder.Networks[name] == nil {
			continue
		}
		for _, alias := range network.Aliases {
			if !slices.Contains(holder.Networks[name].Aliases, alias) {
				t.Errorf("%s has lost the alias %s in %s", was.Name, alias, name)
			}
		}
	}
}

// expectDeclaredCommand checks that the sidecar does not take the app for a one-off command.
func expectDeclaredCommand(t *testing.T, s types.ServiceConfig) {
	t.Helper()
	list := s.Environment["OUTRIDER_APP__COMMAND"]
	if list == nil {
		return
	}
	var declared types.ShellCommand
	if err := json.Unmarshal([]byte(*list), &declared); err != nil {
		t.Fatal(err)
	}
	expectSame(t, s.Name+": OUTRIDER_APP__COMMAND", slices.Concat(s.Entrypoint[5:], s.Command), declared)
}

func expectSame(t *testing.T, what string, was, is any) {
	t.Helper()
	if !reflect.DeepEqual(was, is) {
		t.Errorf("%s: %+v\nbecame %+v", what, was, is)
	}
}

func networkOf(s types.ServiceConfig) []string {
	return []string{
		fmt.Sprint(slices.Sorted(maps.Keys(s.Networks))), s.Hostname, fmt.Sprint(s.DNS, s.Expose),
		fmt.Sprint(slices.Sorted(slices.Values(s.ExtraHosts.AsList(":")))),
	}
}

// commandLine returns what Docker runs for a service with the image of initIn.
func commandLine(s types.ServiceConfig) types.ShellCommand {
	switch {
	case s.Entrypoint != nil:
		return slices.Concat(s.Entrypoint, s.Command)
	case s.Command != nil:
		return slices.Concat(types.ShellCommand{"entry"}, s.Command)
	}
	return types.ShellCommand{"entry", "serve", "$HOME"}
}

// hostPorts counts the containers that ask for each fixed port of the host.
func hostPorts(p *types.Project) map[string]int {
	count := map[string]int{}
	for _, s := range p.Services {
		for _, port := range s.Ports {
			if port.Published != "" {
				count[port.Published+"/"+port.Protocol] += s.GetScale()
			}
		}
	}
	return count
}

func expectNoSecret(t *testing.T, dir string) {
	t.Helper()
	folder := os.DirFS(dir)
	err := fs.WalkDir(folder, ".", func(path string, entry fs.DirEntry, err error) error {
		if text, _ := fs.ReadFile(folder, path); err == nil && entry.Name() != ".env" && strings.Contains(string(text), secret) {
			t.Errorf("%s has the value of a variable", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
