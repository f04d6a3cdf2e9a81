package demo

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
)

// project holds the files that the demo's sidecars run.
type project struct {
	folder    string // "" is the working directory
	script    string // relative to the folder
	written   bool   // this run has written the script
	elsewhere error  // why the folder is a temporary one; else nil
	builtIn   error  // why the configuration is not the one in the folder; else nil
}

const (
	configName  = "outrider.yaml"
	scriptName  = "route.js"
	cloneScript = "scripts/default.js"
)

var (
	//go:embed outrider.yaml
	starterConfig []byte // its first line marks the file as the demo's
	//go:embed route.js
	starterScript []byte // routes like the built-in rule
	//go:embed route.test.yaml
	starterTests []byte
)

// openProject returns the project in a folder, and writes the files that it lacks. If the folder is
// read-only and has no script, as in some containers, the project goes to a temporary folder.
func openProject(folder string) (*project, error) {
	p, elsewhere := completeProject(folder)
	if elsewhere == nil {
		return p, nil
	}
	temporary, err := os.MkdirTemp("", "outrider-demo-")
	if err == nil {
		p, err = completeProject(temporary)
	}
	if err != nil {
		return nil, fmt.Errorf("write a script to edit: %w; in a temporary folder: %w; start the demo in a writable directory", elsewhere, err)
	}
	p.elsewhere = elsewhere
	return p, nil
}

func completeProject(folder string) (*project, error) {
	p := &project{folder: folder}
	if err := p.addScript(); err != nil {
		return nil, err
	}
	p.builtIn = p.addConfig()
	return p, nil
}

// addScript chooses the script of a clone if there is one, and else route.js, which it writes with its
// tests if the file does not exist.
func (p *project) addScript() (err error) {
	if p.has(cloneScript) {
		p.script = cloneScript
		return nil
	}
	p.script = scriptName
	if p.written, err = p.create(scriptName, starterScript); p.written && err == nil {
		_, err = p.create("route.test.yaml", starterTests)
	}
	return err
}

// addConfig writes the configuration if the folder has none. It returns an error if the folder does not
// have the demo's in the end: any other could start an app, or send requests to real backends.
func (p *project) addConfig() error {
	if other := "outrider.yml"; p.has(other) {
		return fmt.Errorf("%s is not the demo's", p.path(other))
	}
	if _, err := p.create(configName, p.config()); err != nil {
		return err
	}
	text, err := os.ReadFile(p.path(configName))
	if mark, _, _ := bytes.Cut(starterConfig, []byte("\n")); err == nil && !bytes.HasPrefix(text, mark) {
		return fmt.Errorf("%s is not the demo's", p.path(configName))
	}
	return err
}

// config returns the built-in configuration, for the script of the project.
func (p *project) config() []byte {
	return bytes.Replace(starterConfig, []byte(scriptName), []byte(p.script), 1)
}

// program returns the command that runs Outrider. The user of a clone may not have installed it.
func (p *project) program() string {
	if _, err := exec.LookPath("outrider"); err != nil && p.script == cloneScript {
		return "go run ./sidecar"
	}
	return "outrider"
}

// create writes a file unless it exists.
func (p *project) create(name string, content []byte) (created bool, err error) {
	f, err := os.OpenFile(p.path(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	_, err = f.Write(content)
	return true, errors.Join(err, f.Close())
}

func (p *project) has(name string) bool {
	_, err := os.Stat(p.path(name))
	return err == nil
}

// path returns the path of a file, as the introduction shows it.
func (p *project) path(name string) string {
	if p.folder == "" || p.folder == "." {
		return "./" + name
	}
	return strings.TrimSuffix(p.folder, "/") + "/" + name
}
