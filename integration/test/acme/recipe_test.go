package acme

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"outrider/integration/tools/testcert"
)

// examples returns the blocks of the recipe for HTTPS that begin with a line, without that line.
func examples(t *testing.T, line string) []string {
	blocks := strings.Split(read(t, "../../../docs/recipes/https.md"), "\n"+line+"\n")[1:]
	for i := range blocks {
		blocks[i], _, _ = strings.Cut(blocks[i], "```")
	}
	return blocks
}

func TestTheRecipeGetsACertificateDespiteItsRedirect(t *testing.T) {
	s := newSite(t, long)
	s.write("route.js", examples(t, "// route.js")[0])
	s.configure(strings.NewReplacer(":80", s.plain, ":443", s.secure, "/var/lib/outrider", "state", "route.js", "route.js, timeout: 5s").Replace(examples(t, "# outrider.yaml")[0]))
	s.start()
	s.await(shop, nil)
	if status, _ := get(s.plain, "/cart"); status != http.StatusPermanentRedirect {
		t.Errorf("a cleartext request gets %d", status)
	}
}

func TestTheImagesUserCanReadWhatTheDeployHookWrites(t *testing.T) {
	s, lineage, pair := newSite(t, long), t.TempDir(), testcert.New(testcert.Options{})
	check(t, os.WriteFile(filepath.Join(lineage, "fullchain.pem"), pair.CertPEM, 0o600))
	check(t, os.WriteFile(filepath.Join(lineage, "privkey.pem"), pair.KeyPEM, 0o600))
	hook := exec.Command("sh", "-c", strings.ReplaceAll(examples(t, "#!/bin/sh")[0], "/srv/outrider", s.folder))
	hook.Env = append(os.Environ(), "RENEWED_LINEAGE="+lineage)
	output(t, hook)

	s.write("outrider.yaml", examples(t, "# outrider.yaml")[1])
	output(t, exec.Command("install", binary, s.path("outrider")))
	check(t, os.Chmod(filepath.Dir(s.folder), 0o755))
	validate := s.command("validate")
	validate.Path, validate.SysProcAttr = s.path("outrider"), &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65532, Gid: 65532}}
	output(t, validate)
}
