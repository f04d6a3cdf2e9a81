package cli

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestACommandWithoutATokenReportsTheErrorThatItMet(t *testing.T) {
	for _, row := range []struct {
		name       string
		status     int // With 0, the server closes the connection.
		body, want string
	}{
		{"a failure", http.StatusServiceUnavailable, `{"error": "shutting down"}`, "responded: shutting down"},
		{"a refusal", http.StatusForbidden, `{"error": "unknown host"}`, "responded: unknown host"},
		{"another server", http.StatusOK, "<h1>hello</h1>", "does not seem to be outrider's admin listener"},
		{"no response", 0, "", "closed the connection"},
		{"the token is needed", http.StatusUnauthorized, `{"error": "it needs the admin token"}`, "it needs the admin token"},
		{"a password is needed", http.StatusUnauthorized, "<h1>sign in</h1>", `responded with "401 Unauthorized"`},
	} {
		t.Run(row.name, func(t *testing.T) {
			file := configWithAdmin(t, func(w http.ResponseWriter, _ *http.Request) {
				if row.status == 0 {
					panic(http.ErrAbortHandler)
				}
				w.WriteHeader(row.status)
				_, _ = io.WriteString(w, row.body)
			})
			expect := func(command, said string) {
				t.Helper()
				if !strings.Contains(said, row.want) || strings.Contains(said, "no token for") != (row.status == http.StatusUnauthorized) {
					t.Errorf("%s says %q; want %q, and the missing token only after a 401", command, said, row.want)
				}
			}
			_, err := stderrOf(t, tokenCommand(), "-c", file)
			if err == nil {
				t.Fatal("token has succeeded")
			}
			expect("token", err.Error())

			note, err := stderrOf(t, explainCommand(), "-c", file, "GET", "/")
			if err != nil {
				t.Fatalf("explain has not used the files: %v", err)
			}
			expect("explain", note)
		})
	}
}

// configWithAdmin returns a configuration file whose admin listener is handler, and has published no token.
func configWithAdmin(t *testing.T, handler http.HandlerFunc) string {
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	address, release, err := reserveWithoutToken()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	ln, err := net.Listen("tcp", address.String())
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "outrider.yaml")
	if err := os.WriteFile(file, []byte("app: 127.0.0.1:1\nadmin:\n  listen: "+server.Listener.Addr().String()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func stderrOf(t *testing.T, cmd *cobra.Command, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd.SetArgs(args)
	cmd.SetOut(io.Discard)
	cmd.SetErr(&stderr)
	err := cmd.ExecuteContext(t.Context())
	return stderr.String(), err
}

func TestACommandLooksForTheAdminListenerOnce(t *testing.T) {
	file := configWithAdmin(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") })
	from := source{file: file}
	first := from.adminAccess()
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	if again := from.adminAccess(); first.File != file || again != first {
		t.Errorf("first %+v, then %+v", first, again)
	}
}
