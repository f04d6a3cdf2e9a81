//go:build integration

package outbound

import (
	"fmt"
	"net/http"
	"net/http/cgi"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// catalog is the output of a client that follows all links of a catalog.
const catalog = "page 1\npage 2\npage 3\nthe report\n"

// withCatalog adds a service whose links and redirects are absolute URLs made from the request's Host, and
// a second host to which it redirects. It returns the URL of the first.
func (p *project) withCatalog(domain string) string {
	p.t.Helper()
	api := http.NewServeMux()
	api.HandleFunc("/old", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "https://"+r.Host+"/items?page=1", http.StatusMovedPermanently)
	})
	api.HandleFunc("/items", func(w http.ResponseWriter, r *http.Request) {
		page, _ := strconv.Atoi(r.FormValue("page"))
		if page < 3 {
			w.Header().Set("Link", fmt.Sprintf(`<https://%s/items?page=%d>; rel="next"`, r.Host, page+1))
		}
		fmt.Fprintln(w, "page", page)
	})
	api.Handle("/report", http.RedirectHandler("https://files."+domain+"/report.txt", http.StatusFound))
	p.recorded("api."+domain, api)
	p.recorded("files."+domain, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "the report") }))
	return "https://api." + domain
}

func TestCurlIsRecordedAndPlayed(t *testing.T) {
	p := newProject(t)
	p.recordAndPlay(catalog, "sh", source(t, "testdata/curl.sh"), p.withCatalog("curl.example"))
}

func TestPythonRequestsIsRecordedAndPlayed(t *testing.T) {
	p := newProject(t)
	p.recordAndPlay(catalog, python, source(t, "testdata/catalog.py"), p.withCatalog("requests.example"))
}

func TestHTTPXNeedsTheProxyInItsOwnTransport(t *testing.T) {
	p := newProject(t)
	p.stubbed("https://stub.example")
	p.configure(onlyClusters)
	got := p.run(python, "-c", `import httpx, os
for proxy in None, httpx.Proxy(os.environ["https_proxy"]):
    try:
        print(httpx.Client(transport=httpx.HTTPTransport(retries=1, proxy=proxy)).get("https://stub.example/").text)
    except httpx.ConnectError:
        print("direct")`)
	if got != "direct\nrecorded\n" {
		t.Errorf("got %q", got)
	}
}

func TestASecondClientFailsInANetworkWithoutARouteOut(t *testing.T) {
	p, service := newProject(t), new(payments)
	p.recorded("isolated.example", service)
	p.configure(onlyClusters)
	p.env = append(p.env, "PATH=/usr/bin:/bin:/usr/sbin:/sbin", "SSL_CERT_FILE=mocks.pem")
	p.write("suite.py", `import http.client, requests
print(requests.post("https://isolated.example/", data="tea").text)
try:
    second = http.client.HTTPSConnection("isolated.example")
    second.request("POST", "/", "cake")
    print(second.getresponse().read().decode())
except OSError:
    print("failed")`)
	got := p.run(python, "suite.py") + p.output("env", "CI=true", "unshare", "--map-root-user", "--net", "sh", "-c",
		`ip link set lo up && "$0" run -- "$1" suite.py`, built("outrider"), python)
	if got != "charged tea\ncharged cake\ncharged tea\nfailed\n" || service.charges.Load() != 2 {
		t.Errorf("%d charges:\n%s", service.charges.Load(), got)
	}
}

func TestAStrictRunFailsIfItsCassetteIsNotIntercepted(t *testing.T) {
	p := newProject(t)
	p.cluster("pay", "pay.example", "intercept: false, cassette: { file: pay.har, mode: play }")
	p.configure(onlyClusters)
	log, err := p.command(built("outrider"), "run", "--strict", "--", "sh", "-c", "curl https://pay.example/ || true").CombinedOutput()
	if err == nil || !strings.Contains(string(log), "fails this run:\n  a call to https://pay.example") {
		t.Errorf("%v\n%s", err, log)
	}
}

func TestGoIsRecordedAndPlayed(t *testing.T) {
	p := newProject(t)
	p.recordAndPlay(catalog, built("client"), p.withCatalog("go.example"))
}

func TestGitIsRecordedAndPlayed(t *testing.T) {
	p := newProject(t)
	p.output("sh", "-ec", `git init -q served/shop.git; cd served/shop.git; seq 20000 > numbers; git add numbers
		git -c user.name=test -c user.email=test@git.example commit -qm "add the numbers"`)
	service := http.NewServeMux()
	service.Handle("/", &cgi.Handler{Path: "/usr/bin/git", Args: []string{"http-backend"}, Env: []string{"GIT_HTTP_EXPORT_ALL=1", "GIT_PROJECT_ROOT=" + filepath.Join(p.folder, "served")}})
	service.HandleFunc("/renamed.git/info/refs", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "https://"+r.Host+"/shop.git/info/refs?"+r.URL.RawQuery, http.StatusMovedPermanently)
	})
	p.recorded("git.example", service)
	p.recordAndPlay("add the numbers\n20000\n", "sh", "-ec",
		"rm -rf clone; git clone -q https://git.example/renamed.git clone; cd clone; git fsck --no-progress; git log --format=%s; tail -n 1 numbers")
}

func TestBoto3IsRecordedWithValidSignaturesAndPlayed(t *testing.T) {
	p := newProject(t)
	p.env = append(p.env, "AWS_ACCESS_KEY_ID="+accessKey, "AWS_SECRET_ACCESS_KEY="+secretKey, "AWS_DEFAULT_REGION=eu-west-1", "AWS_EC2_METADATA_DISABLED=true")
	p.recorded("reports.s3.eu-west-1.amazonaws.com", &bucket{objects: map[string][]byte{}})
	p.recordAndPlay("2026/a b+c.txt: first\n2026/ü=ö.txt: second\nz//y.txt: third\nSignatureDoesNotMatch\n", python, source(t, "testdata/s3.py"))
}
