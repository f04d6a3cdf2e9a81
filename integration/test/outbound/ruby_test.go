//go:build integration

package outbound

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// stubbed adds a cluster whose cassette answers GET / with "recorded".
func (p *project) stubbed(backend string) {
	p.write("stub.har", `{"log": {"entries": [{"request": {"method": "GET", "url": "/"}, "response": {"status": 200, "content": {"text": "recorded"}}}]}}`)
	p.clusters = append(p.clusters, fmt.Sprintf("stub: { backends: [%q], cassette: { file: stub.har, mode: play } }", backend))
}

func TestRubyGetsTheCassetteOfAnAddressThatEndsInOne(t *testing.T) {
	p := newProject(t)
	ln, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Fatal(err)
	}
	local := &httptest.Server{Listener: ln, Config: &http.Server{Handler: http.NotFoundHandler(), ReadHeaderTimeout: time.Minute}}
	local.Start()
	t.Cleanup(local.Close)
	p.stubbed("192.0.2.1:80")
	p.configure(onlyClusters)
	got := p.run("sh", "-ec", `ruby -rnet/http -e 'puts Net::HTTP.get(URI("http://192.0.2.1/")), Net::HTTP.get_response(URI(ARGV[0])).code' "$0"
		node -e 'require("http").get(process.argv[1], (response) => console.log(response.resume().statusCode))' "$0"`, local.URL)
	if got != "recorded\n404\n404\n" {
		t.Errorf("got %q; calls to [::1] must stay direct", got)
	}
}

func TestRubyNeedsTheProxyAsArgumentsWithoutHTTP(t *testing.T) {
	p := newProject(t)
	p.stubbed("https://stub.example")
	p.configure(`outbound: { listen: "127.0.0.1:0", http: false }`)
	got := p.run("ruby", "-rnet/http", "-e", `puts((Net::HTTP.get(URI("https://stub.example/")) rescue "direct"))
		puts Net::HTTP.start("stub.example", 443, "127.0.0.1", URI(ENV["https_proxy"]).port, use_ssl: true) { |http| http.get("/").body }`)
	if got != "direct\nrecorded\n" {
		t.Errorf("got %q", got)
	}
}
