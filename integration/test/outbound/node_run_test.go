//go:build integration

package outbound

import "testing"

// nodeWithRun adds `--run test` to Debian 12's Node. As in Node 22 and later, it gives the script to a
// shell, and loads no module.
const nodeWithRun = `#!/bin/sh
case " $* " in
*" --run test "* | *" --run=test "*) exec sh -c "$(NODE_OPTIONS= /usr/bin/node -p 'require("./package.json").scripts.test')" ;;
esac
exec /usr/bin/node --require "$0.cjs" "$@"`

// withNodeRun puts nodeWithRun on the PATH, behind a version manager if the script of one is given.
func (p *project) withNodeRun(manager string) {
	p.t.Helper()
	p.output("mkdir", "current", "manager")
	p.write("current/node", nodeWithRun)
	p.write("current/node.cjs", "process.execPath = __dirname + '/node';")
	if manager != "" {
		p.write("manager/node", "#!/bin/sh\n"+manager)
	}
	p.output("chmod", "-R", "+x", "current", "manager")
	p.env = append(p.env, "PATH="+p.folder+"/manager:"+p.folder+"/current:/usr/bin:/bin")
}

func TestAScriptOfNodeRunUsesTheSidecar(t *testing.T) {
	for name, manager := range map[string]string{
		"unmanaged":  "",
		"searching":  `PATH=$(echo "$PATH" | sed 's|[^:]*/manager:||') exec node "$@"`,
		"prepending": `PATH=$HOME/current:$PATH exec node "$@"`,
	} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t)
			p.withSuite(name + ".node.example")
			p.withNodeRun(manager)
			for _, command := range [][]string{
				{"node", "--run", "test"},
				{"node", "--no-warnings", "--title", "shop", "--run=test"},
				{"node", "-e", "child_process.spawnSync('node', ['--run', 'test'], { stdio: 'inherit' })"},
				{"node", "-e", "child_process.spawn(process.execPath, ['--run=test'], { stdio: 'inherit' })"},
			} {
				if got := p.run(command...); got != ownOptions {
					t.Errorf("%q: %s", command, got)
				}
			}
		})
	}
}

func TestAScriptOfNodeRunKeepsThePathOfAVersionManager(t *testing.T) {
	p := newProject(t)
	p.configure(onlyClusters)
	p.withNodeRun(`PATH=$HOME/current:$PATH:/tools exec node "$@"`)
	p.write("package.json", `{ "scripts": { "test": "echo ${PATH##*:}" } }`)
	if got := p.run("node", "--run", "test"); got != "/tools\n" {
		t.Error(got)
	}
}

func TestAScriptOfNodeRunGetsTheVariablesOfAWrapperAsText(t *testing.T) {
	const text = "it's $(exit 1) `false` \\ \"é\"\n#outrider"
	p := newProject(t)
	p.configure(onlyClusters)
	p.write("text", text)
	p.withNodeRun(`echo "it's Node"; MANAGED=$(cat text) NODE_OPTIONS="$NODE_OPTIONS --title=shop" "$HOME/current/node" "$@"; echo "that's all"`)
	p.write("package.json", `{ "scripts": { "test": "printenv MANAGED; /usr/bin/node -p process.title" } }`)
	if got := p.run("node", "--run", "test"); got != text+"\nshop\n" {
		t.Error(got)
	}
}

func TestAProgramWithARunFlagOfItsOwnPassesTheVersionManager(t *testing.T) {
	p := newProject(t)
	p.configure(onlyClusters)
	p.withNodeRun(`MANAGED=yes exec /usr/bin/node "$@"`)
	p.write("tool.cjs", "console.log(process.env.MANAGED);")
	if got := p.run("sh", "-c", "node tool.cjs --run all; node --no-warnings tool.cjs --run; node -- tool.cjs --run=all"); got != "yes\nyes\nyes\n" {
		t.Error(got)
	}
}
