package manual_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync/atomic"
	"testing"
)

func TestTheExampleForDownloadsServesOnlyWhatTheAppNames(t *testing.T) {
	t.Parallel()
	const disposition = `attachment; filename="für.pdf"`
	var asked atomic.Int32
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		w.Header()["Set-Cookie"] = []string{"method=" + r.Method, "b=2"}
		w.Header().Set("Content-Security-Policy", "sandbox")
		if r.Header.Get("Cookie") != "user=ann" {
			w.Header().Set("Cache-Control", "max-age=300")
			http.Redirect(w, r, "/login", http.StatusFound)
		} else if file := r.FormValue("file"); file != "" {
			w.Header().Set("X-Accel-Redirect", file)
			w.Header().Set("Content-Disposition", disposition)
			if r.Form.Has("sized") { // django-sendfile announces the file's length, and sends no body
				w.Header().Set("Content-Length", "5")
			}
		}
	}))
	t.Cleanup(app.Close)
	s := newSite(t, page{})
	s.put("route.ts", read(t, "scripts/examples/downloads.ts"))
	s.put("outrider.yaml", "script: { file: route.ts }\nclusters: { one: { backends: ['"+app.Listener.Addr().String()+"'] }, two: { folder: protected } }\n")
	run(t, s.folder, nil, "mkdir", "protected")
	s.put("protected/für ann.pdf", "12345")
	origin, ann := s.startOnFreePort(), headers{"Cookie": "user=ann"}
	link := func(file string) string { return origin + "/download/7?file=" + url.QueryEscape(file) }
	want := func(address string, sent headers, status int, want headers) {
		t.Helper()
		client{t: t}.want(address, sent, status, want)
		if n := asked.Swap(0); n != 1 {
			t.Errorf("%s: the app got %d requests", address, n)
		}
	}

	const file = "/protected/f%C3%BCr%20ann.pdf"
	for _, spelling := range []string{file, "/protected/für ann.pdf"} {
		want(link(spelling), ann, 200, headers{
			"Content-Length": "5", "Content-Type": "application/pdf", "Content-Disposition": disposition, "X-Accel-Redirect": "",
			"Set-Cookie": "method=GET", "Content-Security-Policy": "sandbox", "Cache-Control": "no-cache, private",
		})
	}
	want(link(file), headers{"Cookie": "user=ann", "Range": "bytes=3-"}, 206, headers{"Content-Length": "2"})
	want(link(file), headers{"X-Accel-Redirect": file}, 302, headers{"Location": "/login", "Set-Cookie": "method=GET", "Cache-Control": "max-age=300, private"})
	want(origin+file, ann, 200, headers{"Content-Length": "0"})
	run(t, s.folder, nil, "mkdir", "protected/~ann", "protected/bob")
	s.put("protected/~ann/%2e", "1234")
	for _, spelling := range []string{"/protected/~ann/%252e", "//protected///%7Eann/%252e", "%2Fprotected%2f%7e%61nn/%2F%252e"} {
		want(link(spelling), ann, 200, headers{"Content-Length": "4"})
	}
	for _, up := range []string{"/../", "/%2e%2E/", "%2F..%2F", "//.%2e//", "/%252e%252e/", `/..\`} {
		want(link("/protected/bob"+up+"~ann/%252e"), ann, 404, headers{"Content-Disposition": ""})
	}
	want(link("/protected/../route.ts"), ann, 404, nil)
	want(link("/elsewhere/a.pdf"), ann, 502, nil)
	want(link(""), ann, 502, nil)
	want(link(file)+"&sized", ann, 200, headers{"Content-Length": "5"})
	s.put("protected/#1 100%.pdf", "123")
	want(link("/protected/#1 100%.pdf"), ann, 200, headers{"Content-Length": "3"})
	want(origin+"/download", ann, 200, nil)
	want(origin+"/download.css", ann, 200, nil)

	head := httptest.NewRequestWithContext(t.Context(), http.MethodHead, link(file), http.NoBody)
	head.Header.Set("Cookie", "user=ann")
	r, err := http.DefaultTransport.RoundTrip(head)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if r.ContentLength != 5 || len(r.Cookies()) != 2 || r.Header.Get("Set-Cookie") != "method=HEAD" {
		t.Errorf("HEAD got %d, %v", r.StatusCode, r.Header)
	}
}
