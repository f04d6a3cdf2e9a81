//go:build integration && linux

package host

import (
	"fmt"
	"strings"
	"testing"
)

const shopComposeFile = `services:
  shop: { image: shop, ports: ["8080:3000"], stop_grace_period: 1s }
  tests:
    image: shop
    profiles: [tests]
    command: [/busybox, sh, -c, "for i in 1 2 3 4 5; do /busybox wget -qO- http://shop:3000/ && exit; /busybox sleep 2; done; exit 1"]
`

const shopDockerfile = `FROM scratch
COPY busybox index.html /
CMD ["/busybox", "httpd", "-f", "-p", "3000"]
`

// shopProject is a Compose project like that of the guide, in a folder that belongs to its user.
type shopProject struct{ engine, user, folder string }

// newShopProject installs the package, and builds the app's image with the command build.
func newShopProject(t *testing.T, user, build string) shopProject {
	t.Helper()
	p := shopProject{engine: strings.Fields(build)[0], user: user, folder: "/srv/shop"}
	sh(t, "dpkg -i "+newPackage)
	t.Cleanup(func() { sh(t, "dpkg --purge outrider; rm -r "+p.folder) })
	write(t, p.folder+"/compose.yaml", shopComposeFile)
	write(t, p.folder+"/app/Dockerfile", shopDockerfile)
	write(t, p.folder+"/app/index.html", "the shop")
	sh(t, fmt.Sprintf("cp /usr/bin/busybox %s/app; chown -R %s: %[1]s", p.folder, user))
	p.sh(t, build+" -t shop app")
	t.Cleanup(func() {
		if t.Failed() {
			report, _ := try(p.asUser(fmt.Sprintf("%[1]s ps --all; %[1]s compose logs --timestamps", p.engine)))
			t.Log(report)
		}
		p.compose(t, "down --volumes --remove-orphans --timeout 0")
	})
	return p
}

// asUser returns a command line that runs commands as the project's user, in its folder.
func (p shopProject) asUser(commands string) string {
	return fmt.Sprintf("runuser --login %s -c 'set -e; cd %s; %s'", p.user, p.folder, strings.ReplaceAll(commands, "'", `'\''`))
}

func (p shopProject) sh(t *testing.T, commands string) string {
	t.Helper()
	return sh(t, p.asUser(commands))
}

func (p shopProject) compose(t *testing.T, arguments string) string {
	t.Helper()
	return p.sh(t, p.engine+" compose "+arguments)
}

// follow runs the commands that init has printed below the line that ends with heading.
func (p shopProject) follow(t *testing.T, printed, heading string) {
	t.Helper()
	_, list, found := strings.Cut(printed, heading+"\n")
	if !found {
		t.Fatalf("init has not printed %q:\n%s", heading, printed)
	}
	for line := range strings.Lines(list) {
		if !strings.HasPrefix(line, "  ") {
			return
		}
		command, _, _ := strings.Cut(line, "      ")
		p.sh(t, command)
	}
}

// awaitShop waits until the published port leads to the app.
func (p shopProject) awaitShop(t *testing.T) {
	t.Helper()
	sh(t, "curl -fsS --max-time 10 --retry 30 --retry-delay 1 --retry-all-errors http://127.0.0.1:8080/ | grep 'the shop'")
}
