package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const intercepted = "clusters: { pay: { backends: [\"https://api.pay.example\"], intercept: true } }\n"

// runEnv runs `outrider env` with a configuration in a folder.
func runEnv(t *testing.T, folder, configuration string, flags ...string) (out, warnings string, err error) {
	t.Helper()
	file := filepath.Join(folder, "outrider.yaml")
	if err := os.WriteFile(file, []byte(configuration), 0o600); err != nil {
		t.Fatal(err)
	}
	var stdout, stderr strings.Builder
	root := rootCommand()
	root.SetOut(&stdout)
	root.SetErr(&stderr)
	root.SetArgs(append([]string{"env", file}, flags...))
	err = root.ExecuteContext(t.Context())
	return stdout.String(), stderr.String(), err
}

func TestAShellGetsTheVariablesAsText(t *testing.T) {
	const options = `-Dname='$(echo run)' "a b"`
	t.Setenv("JAVA_TOOL_OPTIONS", options)
	out, _, err := runEnv(t, t.TempDir(), "outbound: on")
	if err != nil {
		t.Fatal(err)
	}
	got, err := exec.CommandContext(t.Context(), "sh", "-c", out+`printf '%s %s' "$https_proxy" "$JAVA_TOOL_OPTIONS"`).Output()
	if err != nil || !strings.HasPrefix(string(got), "http://127.0.0.1:6186 "+options+" -Dhttp") {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestEnvWritesFilesOnlyWithPrepare(t *testing.T) {
	const configuration = intercepted + "state_dir: state\noutbound: { ca_file: ca.pem }"
	folder := t.TempDir()
	bundle := filepath.Join(folder, "ca.pem")
	out, warnings, err := runEnv(t, folder, configuration, "--plain")
	if err != nil || !strings.Contains(out, "\nSSL_CERT_FILE="+bundle+"\n") || !strings.Contains(warnings, "does not exist yet") {
		t.Fatalf("%s%s%v", out, warnings, err)
	}
	prepared := func() string {
		_, _, err := runEnv(t, folder, configuration, "--prepare")
		text, unread := os.ReadFile(bundle)
		if err != nil || unread != nil {
			t.Fatal(err, unread)
		}
		return string(text)
	}
	first := prepared()
	t.Setenv("SSL_CERT_FILE", bundle)
	if prepared() != first {
		t.Error("the second run has changed the bundle")
	}
}

func TestEnvSaysWhyItCannotPrintTheVariables(t *testing.T) {
	for _, row := range []struct{ configuration, flag, want string }{
		{intercepted, "--plain", "write `outbound: on`"},
		{intercepted + "outbound: on", "--plain", "set outbound.ca_file"},
		{intercepted + "outbound: { ca_file: ca.pem }", "--prepare", "set both state_dir"},
		{`outbound: { listen: "127.0.0.1:0" }`, "--plain", "choose a port"},
		{"outbound: on", "--host=sidecar", "other hosts cannot reach"},
		{"outbound: on", "--host=sidecar:6186", "only a name"},
	} {
		if out, _, err := runEnv(t, t.TempDir(), row.configuration, row.flag); out != "" || err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%q %s: got %q, %v", row.configuration, row.flag, out, err)
		}
	}
}

func TestEnvNamesTheFilesForNodeAndJavaOnlyIfTheyExist(t *testing.T) {
	const configuration = intercepted + "state_dir: state\noutbound: { ca_file: ca.pem }"
	folder := t.TempDir()
	out, warnings, _ := runEnv(t, folder, configuration, "--plain")
	if strings.Contains(out, "--require") || strings.Contains(out, "trustStore") || !strings.Contains(warnings, "Node ignores") {
		t.Errorf("without the files:\n%s%s", out, warnings)
	}
	if out, _, _ = runEnv(t, folder, configuration, "--prepare"); !strings.Contains(out, "ca.pem.cjs") || !strings.Contains(out, "ca.pem.p12") {
		t.Errorf("with the files:\n%s", out)
	}
	t.Setenv("JAVA_TOOL_OPTIONS", "-Djavax.net.ssl.trustStore=own.jks")
	if out, warnings, _ = runEnv(t, folder, configuration); strings.Contains(out, "ca.pem.p12") || !strings.Contains(warnings, "keytool") {
		t.Errorf("with a trust store of the app:\n%s%s", out, warnings)
	}
	if out, _, _ = runEnv(t, folder, strings.Replace(configuration, "ca_file", "runtimes: false, ca_file", 1)); strings.Contains(out, "ca.pem.cjs") {
		t.Errorf("with runtimes: false:\n%s", out)
	}
}
