package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/fcgi"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"

	"outrider/integration/testkit/fastcgi"
	"outrider/integration/testkit/memnet"
	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/source/php"
	"outrider/sidecar/internal/wire/spool"
	"outrider/sidecar/netaddr"
	"outrider/sidecar/proxy"
)

// withPHP makes the backends PHP-FPM, for a site with one entry file and a style sheet.
func withPHP(t *testing.T) option {
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{"index.php": {}, "site.css": {Data: []byte("p {}")}}); err != nil {
		t.Fatal(err)
	}
	temporary := inTemporaryDir(t.TempDir(), 8<<20)
	return func(s *setup) {
		s.policy.PHP, s.policy.Protocol = php.NewSite(php.Options{Dir: dir, Root: "/srv", Fallback: "index.php"}), cluster.HTTP1
		s.policy.BufferResponses, s.settings.Limits.Body = true, heldInMemory
		temporary(s)
	}
}

func inTemporaryDir(dir string, size int64) option {
	return limited(func(l *proxy.Limits) { l.Temporary = spool.Space{Dir: dir, Size: size} })
}

// phpRun is a request as PHP has read it.
type phpRun struct {
	variables map[string]string
	body      string
	err       error
}

func readPHP(c *far) (r phpRun) {
	if r.variables, r.err = fastcgi.ReadVariables(c.in); r.err == nil {
		var body []byte
		body, r.err = fastcgi.ReadBody(c.in, r.variables)
		r.body = string(body)
	}
	return r
}

var phpOK = fastcgi.Output("\r\nok") + fastcgi.End

// phpAnswers reads a request, and sends these records.
func phpAnswers(wire string) script {
	return func(c *far) {
		if readPHP(c).err == nil {
			c.write(wire)
		}
	}
}

// recordingPHP answers each request, after a delay, and reports it.
func recordingPHP(t *testing.T, delay time.Duration) (*upstream, <-chan phpRun) {
	runs := make(chan phpRun, 10)
	return newUpstream(t, func(c *far) {
		time.Sleep(delay)
		runs <- readPHP(c)
		c.write(phpOK)
	}), runs
}

// entriesAbout returns the lines of the log whose message contains a text.
func entriesAbout(log *logtest.Hook, text string) []*logrus.Entry {
	return slices.DeleteFunc(log.AllEntries(), func(e *logrus.Entry) bool { return !strings.Contains(e.Message, text) })
}

func putOf(size int) string { return "PUT / HTTP/1.1\r\nHost: a\r\n" + lengthOf(uploadText()[:size]) }

// The backend is Go's own server for FastCGI.
func TestPHPGetsWholeBodiesWithALength(t *testing.T) {
	t.Parallel()
	ln := listen(t)
	t.Cleanup(func() { ln.Close() })
	go fcgi.Serve(ln, http.HandlerFunc(reportLength))
	for _, client := range []*http.Client{browse(t), newHTTP2Client(t)} {
		sc := newSidecar(t, at(netip.MustParseAddrPort(ln.Addr().String())), withPHP(t))
		uploader{t: t, client: client}.putWhole(sc, 0, 5, 70_000, heldInMemory+1, heldOnDisk)
	}
}

func TestPHPLearnsOfTheClientAndUsesOneConnectionForEachRequest(t *testing.T) {
	scenario(t, func(t *testing.T) {
		app, runs := recordingPHP(t, 0)
		c := dialRaw(t, newSidecar(t, to(app), withPHP(t), trusting).addr)
		for range 2 {
			expectOK(t, c.send(get("X-Forwarded-For: 192.0.2.1\r\nX-Forwarded-Proto: https\r\n")).response())
			if v := (<-runs).variables; v["REMOTE_ADDR"] != "192.0.2.1" || v["HTTPS"] != "on" || v["SCRIPT_FILENAME"] != "/srv/index.php" {
				t.Errorf("PHP got %v", v)
			}
		}
		if app.accepted() != 2 {
			t.Errorf("PHP got %d connections", app.accepted())
		}
	})
}

func TestPHPGetsOnlyTheVisitorAsForwardedFor(t *testing.T) {
	const chain = "192.0.2.1, 198.51.100.7, 127.0.0.5"
	own := deciding(proxy.Decision{RequestHeaders: []proxy.HeaderEdit{{Name: "X-Forwarded-For", Values: []string{"a, b"}}}})
	inMemory(t, func(t *testing.T) {
		for _, c := range []struct {
			with       option
			sent, want string
		}{
			{forwarding(proxy.Append), chain, "198.51.100.7"},
			{forwarding(proxy.Append), "unknown", "unknown, 127.0.0.1"},
			{forwarding(proxy.Replace), chain, "127.0.0.1"},
			{forwarding(proxy.Off), chain, chain},
			{own, chain, "a, b"},
		} {
			app, runs := recordingPHP(t, 0)
			expectOK(t, newSidecar(t, to(app), withPHP(t), trusting, c.with).ask(t, get("X-Forwarded-For: "+c.sent+"\r\n")))
			if got := (<-runs).variables["HTTP_X_FORWARDED_FOR"]; got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		}
	})
}

func TestPHPGetsAForwardedThatAgreesWithForwardedFor(t *testing.T) {
	const visitor, element = "198.51.100.7", "for=198.51.100.7;proto=https"
	const chain = "for=198.51.100.7;host=forged, " + element + ", for=127.0.0.5"
	appending := forwarding(proxy.Append)
	setting := func(name string) option {
		return deciding(proxy.Decision{RequestHeaders: []proxy.HeaderEdit{{Name: name, Values: []string{"own"}}}})
	}
	inMemory(t, func(t *testing.T) {
		for _, c := range []struct {
			with                     option
			forwardedFor, sent, want string
		}{
			{appending, visitor + ", 127.0.0.5", chain, element},
			{appending, visitor, strings.ReplaceAll(chain, ", ", "\r\nForwarded: "), element},
			{appending, "192.0.2.1", chain, ""},
			{appending, "unknown", chain, chain + ", for=127.0.0.1"},
			{forwarding(proxy.Off), visitor, chain, chain},
			{setting("Forwarded"), visitor, chain, "own"},
			{setting("X-Forwarded-For"), visitor, chain, chain + ", for=127.0.0.1"},
		} {
			app, runs := recordingPHP(t, 0)
			fields := "X-Forwarded-Host: shop\r\nX-Forwarded-For: " + c.forwardedFor + "\r\nForwarded: " + c.sent + "\r\n"
			expectOK(t, newSidecar(t, to(app), withPHP(t), trusting, c.with).ask(t, get(fields)))
			v := (<-runs).variables
			if got, found := v["HTTP_FORWARDED"]; got != c.want || found != (c.want != "") || v["HTTP_X_FORWARDED_HOST"] != "shop" {
				t.Errorf("for %q, PHP got %v, want Forwarded %q", fields, v, c.want)
			}
		}
	})
}

func TestPHPSeesTheClientsTargetOnlyIfARewriteNamesTheProgram(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		for path, want := range map[string]string{"/cart": "/cart?a=b", "/index.php?title=Cats": "/wiki/Cats?a=b"} {
			app, runs := recordingPHP(t, 0)
			expectOK(t, newSidecar(t, to(app), withPHP(t), deciding(proxy.Decision{Path: path})).ask(t, "GET /wiki/Cats?a=b HTTP/1.1\r\nHost: a\r\n\r\n"))
			if got := (<-runs).variables["REQUEST_URI"]; got != want {
				t.Errorf("%s: got %s, want %s", path, got, want)
			}
		}
	})
}

func TestFilesAreSentWhilePHPIsDown(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, withPHP(t))
		if a := sc.ask(t, "GET /site.css HTTP/1.1\r\nHost: a\r\n\r\n"); a.body != "p {}" {
			t.Errorf("got %d, %q", a.StatusCode, a.body)
		}
		expectFault(t, sc.ask(t, getRoot), http.StatusServiceUnavailable, "destination_unavailable")
	})
}

func TestPHPGetsNoConnectionForARequestThatItCannotTake(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app, long := newUpstream(t, phpAnswers(phpOK)), strings.Repeat("a", php.MaxHead)
		sc := newSidecar(t, to(app), withPHP(t))
		expectRefusal(t, sc.ask(t, get("Cookie: "+long+"\r\n")), 431, "60 KiB")
		expectRefusal(t, beginUpload(t, sc, 0, 8<<20+1).response(), 413, "set state_dir and limits.disk_buffers")
		beginUpload(t, sc, 200_000, 200_001).close()

		grows := deciding(proxy.Decision{RequestHeaders: []proxy.HeaderEdit{{Name: "X-A", Values: []string{long}}}})
		expectRefusal(t, newSidecar(t, to(app), withPHP(t), grows).ask(t, getRoot), 431, "60 KiB")
		for size, want := range map[int64]int{0: 413, 8 << 20: 503} {
			sc = newSidecar(t, to(app), withPHP(t), inTemporaryDir(os.DevNull, size))
			expectRefusal(t, beginUpload(t, sc, heldInMemory+1, heldInMemory+1).response(), want, "set state_dir and limits.disk_buffers")
		}
		if synctest.Wait(); app.accepted() > 0 {
			t.Errorf("PHP got %.100q", app.got())
		}
		expectOK(t, sc.ask(t, putOf(heldInMemory)))
	})
}

func TestAnUploadToPHPMayPauseLikeAnyOnDisk(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		pauses := limited(func(l *proxy.Limits) { l.HeadTimeout, l.DiskPause = time.Second, 5*time.Second })
		c := beginUpload(t, newSidecar(t, to(newUpstream(t, phpAnswers(phpOK))), withPHP(t), pauses), 200_000, 200_001)
		began := time.Now()
		expectRefusal(t, c.response(), 408, "limits.head_timeout")
		expectElapsed(t, began, 5*time.Second, 100*time.Millisecond)
	})
}

func TestABodyReachesABusyPHPWholeAfterATimeoutOrWithoutItsClient(t *testing.T) {
	const size = 2 * memnet.Window
	expectWhole := func(t *testing.T, runs <-chan phpRun) {
		t.Helper()
		if r := <-runs; r.err != nil || r.body != uploadText()[:size] {
			t.Errorf("PHP got %d bytes: %v", len(r.body), r.err)
		}
	}
	inMemory(t, func(t *testing.T) {
		app, runs := recordingPHP(t, 5*time.Second)
		hurried := newSidecar(t, to(app), withPHP(t), deciding(proxy.Decision{Timeout: time.Second}))
		expectFault(t, hurried.ask(t, putOf(size)), http.StatusGatewayTimeout, "http_response_timeout")
		expectWhole(t, runs)

		sc := newSidecar(t, to(app), withPHP(t))
		for _, leave := range departures {
			leave(beginUpload(t, sc, size, size))
			expectWhole(t, runs)
		}
	})
}

func TestABodyIsCompletedForAPHPThatWritesBeforeItReads(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const size = 2 * memnet.Window
		runs := make(chan phpRun, 1)
		app := newUpstream(t, func(c *far) {
			c.write(fastcgi.Output("Status: 500\r\n\r\n" + uploadText()[:4*memnet.Window]))
			runs <- readPHP(c)
		})
		c := beginUpload(t, newSidecar(t, to(app), withPHP(t)), size, size)
		began := time.Now()
		c.reset()
		if r := <-runs; r.err != nil || time.Since(began) > time.Second {
			t.Errorf("PHP got %d bytes after %v: %v", len(r.body), time.Since(began), r.err)
		}
	})
}

func TestABodyIsCompletedBeforeItIsRetried(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const size = 2 * memnet.Window
		runs := make(chan phpRun, 2)
		overloaded := func(c *far) {
			c.write(fastcgi.Output("Status: 503\r\nContent-Length: 0\r\n\r\n"))
			time.Sleep(3 * time.Second)
			runs <- readPHP(c)
		}
		sc := newSidecar(t, to(newUpstream(t, overloaded), newUpstream(t, overloaded)), withPHP(t), retryOn(503))
		if a := sc.ask(t, putOf(size)); a.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("got %d", a.StatusCode)
		}
		for range 2 {
			if r := <-runs; r.err != nil {
				t.Errorf("PHP got %d bytes: %v", len(r.body), r.err)
			}
		}
	})
}

func TestAWorkerThatDiesLeavesNoResponseThatLooksComplete(t *testing.T) {
	scenario(t, func(t *testing.T) {
		log, logging := logged()
		ask := func(wire string) *answer {
			return newSidecar(t, to(newUpstream(t, phpAnswers(wire))), withPHP(t), logging).ask(t, postHello)
		}
		expectFault(t, ask(""), http.StatusBadGateway, "http_response_incomplete")
		if e := entriesAbout(log, "without responding"); len(e) != 1 || e[0].Data["reason"] != php.ErrSilent.Error() {
			t.Errorf("the log has %v", e)
		}
		expectFault(t, ask(fastcgi.Output("Status: 103\r\n\r\n"+ok)+fastcgi.End), http.StatusBadGateway, "http_protocol_error")
		expectRefusal(t, ask(ok), http.StatusBadGateway, "does not speak FastCGI")
		for _, head := range []string{"\r\n", "Content-Length: 8\r\n\r\n"} {
			if a := ask(fastcgi.Output(head + "half")); a.body != "half" || a.err == nil {
				t.Errorf("%q: got %q, %v", head, a.body, a.err)
			}
		}
	})
}

func TestOnlyARepeatableRequestMovesToAnotherPHP(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		for request, want := range map[string]int{putOf(heldOnDisk): http.StatusOK, postHello: http.StatusBadGateway} {
			wires := make(chan string, 2)
			wires <- ""
			wires <- phpOK
			diesFirst := func(c *far) { phpAnswers(<-wires)(c) }
			if a := newSidecar(t, to(newUpstream(t, diesFirst), newUpstream(t, diesFirst)), withPHP(t)).ask(t, request); a.StatusCode != want {
				t.Errorf("%.4s got %d", request, a.StatusCode)
			}
		}
	})
}

func TestPHPMayWorkOnAfterItsResponse(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		closed := make(chan time.Time, 1)
		app := newUpstream(t, func(c *far) {
			readPHP(c)
			c.write(fastcgi.Output(lengthOf("ok")))
			time.Sleep(time.Second)
			c.write(fastcgi.Output("more") + fastcgi.Record(fastcgi.Stderr, "no mail was sent\n", 0))
			_ = c.awaitClose()
			closed <- time.Now()
		})
		log, logging := logged()
		sc, began := newSidecar(t, to(app), withPHP(t), logging, streamIdle(5*time.Second)), time.Now()
		expectOK(t, sc.ask(t, get("X-Request-Id: mine\r\n")))
		expectElapsed(t, began, 0, 100*time.Millisecond)
		<-closed
		expectElapsed(t, began, 5*time.Second, 100*time.Millisecond)
		if e := entriesAbout(log, "PHP reports"); len(e) != 1 || fmt.Sprint(e[0].Data) != "map[cluster:app file:/srv/index.php id:mine text:no mail was sent]" {
			t.Errorf("the log has %v", e)
		}
	})
}

func TestOutputOfPHPIsNotHeldBack(t *testing.T) {
	scenario(t, func(t *testing.T) {
		seen := make(chan struct{})
		app := newUpstream(t, func(c *far) {
			readPHP(c)
			c.write(fastcgi.Output("\r\nstep 1"))
			select {
			case <-seen:
			case <-c.gone:
			}
			c.write(fastcgi.End)
		})
		c := dialRaw(t, newSidecar(t, to(app), withPHP(t)).addr).send(getRoot)
		c.head()
		c.expect("6\r\nstep 1\r\n")
		close(seen)
		c.expect("0\r\n\r\n")
	})
}

func TestHeadersWithoutEffectInPHPCauseAWarning(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		for _, c := range []struct {
			edit           proxy.HeaderEdit
			field, warnsOf string
		}{
			{proxy.HeaderEdit{Name: "X-User", Values: []string{"ann"}}, "X-Other", ""},
			{proxy.HeaderEdit{Name: "Remote_User"}, "X-Other", ""},
			{proxy.HeaderEdit{Name: "Remote_User", Values: []string{"ann"}}, "X-Other", "Remote_User"},
			{proxy.HeaderEdit{Name: "X-User"}, "X-Accel-Redirect", "x-accel-redirect"},
			{proxy.HeaderEdit{Name: "X-User"}, "X-Sendfile", "x-sendfile"},
		} {
			log, logging := logged()
			app := newUpstream(t, phpAnswers(fastcgi.Output(c.field+": /a\r\n\r\nok")+fastcgi.End))
			expectOK(t, newSidecar(t, to(app), withPHP(t), logging, deciding(proxy.Decision{RequestHeaders: []proxy.HeaderEdit{c.edit}})).ask(t, getRoot))
			got := ""
			for _, e := range log.AllEntries() {
				got += fmt.Sprint(e.Data["header"])
			}
			if got != c.warnsOf {
				t.Errorf("%+v: the log names %q", c, got)
			}
		}
	})
}

func TestARequestIsNotSentAfterAReloadHasSwitchedPHP(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newUpstream(t, func(c *far) { _, _ = io.Copy(io.Discard, c.in) })
		sc := newSidecar(t, to(app), withPHP(t), holds(patience), policy(func(p *cluster.Policy) { p.MaxInFlight = 1 }))
		for _, site := range []*php.Site{nil, sc.cluster.Policy().PHP} {
			sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Down)
			c := dialRaw(t, sc.addr).send(postHello)
			synctest.Wait()
			reloaded := *sc.cluster.Policy()
			reloaded.PHP = site
			sc.cluster.SetPolicy(&reloaded)
			sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Up)
			expectRefusal(t, c.response(), http.StatusServiceUnavailable, "a reload has switched php")
		}
		if app.accepted() > 0 {
			t.Errorf("the backend got %q", app.got())
		}
	})
}

func TestATunnelCarriesNoFastCGIToPHP(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newUpstream(t, phpAnswers(phpOK))
		opaque := newTunnelProxy(t, proxy.Tunnel{}, app.addr, withPHP(t))
		expectRefusal(t, dialRaw(t, opaque.addr).send(connectTo("orders:80", "")).response(), http.StatusForbidden, "may carry only HTTP")
		inspected := newTunnelProxy(t, proxy.Tunnel{Inspect: true}, app.addr, withPHP(t))
		if got, _ := inspected.tunnel(t, "").send(fastcgi.End).rest(); got != "" || app.accepted() > 0 {
			t.Errorf("the client got %q, and PHP %q", got, app.got())
		}
	})
}
