package proxy

import (
	"fmt"
	"net/http"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/source/folder"
	"outrider/sidecar/internal/source/php"
	"outrider/sidecar/internal/wire/stream"
)

// phpTraits returns the traits of an attempt that runs a program.
func phpTraits() traits {
	return traits{
		singleUse:          true, // an idle connection would occupy a worker
		needsWholeBody:     true, // a request that waits for a worker runs after a reset too
		translated:         true,
		resetsAfterReading: true, // PHP-FPM runs a script before it reads the last record
		seesVisitor:        true, // as REMOTE_ADDR
	}
}

// prepareProgram chooses the program, and collects its body, since PHP takes a part of one for all of it. A
// deployment may replace the files meanwhile, so it then chooses again.
func (x *forwarding) prepareProgram() error {
	if err := x.chooseProgram(); err != nil || x.program == nil || x.isGRPC() {
		return err
	}
	x.warnOfDroppedEdits()
	wasWhole := x.body.Done()
	if err := x.bufferBody(); err != nil || wasWhole {
		return err
	}
	if now := x.decision.Cluster.Policy(); now.PHP != nil { // otherwise followReload refuses the request
		x.policy = now
	}
	return x.chooseProgram()
}

// chooseProgram finds what answers the request: a program, or a file.
func (x *forwarding) chooseProgram() error {
	var file *folder.Response
	err := x.openFile(func() (err error) {
		x.program, file, err = x.policy.PHP.Answer(x.folderRequest())
		return err
	})
	if x.traits = (traits{}); err != nil {
		return err
	}
	if file != nil {
		x.found = &folderSource{dir: x.policy.PHP.Dir(), response: file}
	} else {
		x.traits = phpTraits()
	}
	return nil
}

// warnOfDroppedEdits logs the fields of the decision that PHP does not get.
func (x *forwarding) warnOfDroppedEdits() {
	for _, edit := range x.decision.RequestHeaders {
		if len(edit.Values) > 0 && php.Drops([]byte(edit.Name)) {
			const message = "PHP does not get a header of the script; name it with letters, digits and hyphens, and not Proxy"
			x.server.warnings.Warn(message, logrus.Fields{"cluster": x.decision.Cluster.Name(), "header": edit.Name}, message)
		}
	}
}

// speakFastCGI makes the new connection of an attempt take and give HTTP/1.1.
func (x *forwarding) speakFastCGI() {
	call := php.Call{
		Program: x.program, IsHead: x.req.IsHead, Secure: x.Scheme() == "https",
		Client: x.IP(), ClientPort: x.conn.Remote().Port(), Server: x.client.localAddr(), Log: x.phpLog(),
	}
	if x.decision.Path != "" && x.program.IsHiddenBy(x.Path(), x.decision.Path) {
		call.URI = x.clientTarget()
	}
	if x.translator == nil {
		x.translator = new(php.Translator)
	}
	x.translator.Reset(call)
	x.up.conn.Translate(x.translator)
	x.up.conn.SetWriteLimit(x.policy.StreamIdle) // the request's own timeout must not cut the body
}

// phpLog returns a function that logs what PHP reports. It may be called after the exchange has ended.
func (x *forwarding) phpLog() func(text string) {
	log, cluster, program, id := x.server.options.Log, x.decision.Cluster.Name(), x.program, x.ID()
	return func(text string) {
		log.WithFields(logrus.Fields{"cluster": cluster, "id": id, "file": program.Path(), "text": text}).Warn("PHP reports a problem")
	}
}

// warnOfSendfile logs that PHP expects the sidecar to send a file in place of the response's body.
func (x *forwarding) warnOfSendfile() {
	for _, name := range [...]string{"x-accel-redirect", "x-sendfile"} {
		if _, found := x.responseField(name); found {
			const message = "the sidecar sends no file for this header of PHP; switch it off in the app, or use the recipe for downloads"
			x.server.warnings.Warn(message, logrus.Fields{"cluster": x.decision.Cluster.Name(), "header": name, "path": x.ShownPath()}, message)
		}
	}
}

// deliverInBackground keeps the connection of an attempt that was given up, until PHP's host has the whole
// body. Otherwise the first output of PHP would reset it. It reports whether it has taken the connection.
func (x *forwarding) deliverInBackground() bool {
	conn := x.up.conn
	if !x.traits.needsWholeBody || !x.requestSent || x.req.Body().Length == 0 || conn.Unreachable() {
		return false
	}
	if x.up.completed = true; conn.Delivery() == stream.Delivered {
		return false
	}
	x.up.conn = nil
	x.readOn(conn, func() bool { return conn.Delivery() != stream.Delivered }, x.phpCutWarning())
	return true
}

// warnOfCutBody logs if the proxy's stop has ended an upload to PHP.
func (x *forwarding) warnOfCutBody() {
	if x.traits.needsWholeBody && !x.requestSent && x.req.Body().Length > 0 && x.up.conn.Halted() {
		warn := x.phpCutWarning()
		warn()
	}
}

// phpCutWarning returns a function that logs that a stop has interrupted the body. Each request gets its own line,
// so that the operator can check them all. It may be called after the exchange has ended.
func (x *forwarding) phpCutWarning() func() {
	log := x.server.options.Log.WithFields(logrus.Fields{"cluster": x.decision.Cluster.Name(), "id": x.ID(), "path": x.ShownPath()})
	return func() {
		log.Warn("shutdown.grace has ended before PHP had the whole request body, so PHP may run with a part of it; check what it has stored, and raise that limit")
	}
}

// readOn discards what PHP sends while wanted returns true, but for no longer than timeouts.stream_idle, and then
// closes the connection. A task of its own does that, and calls interrupted if the proxy stops first.
func (x *forwarding) readOn(conn *stream.Conn, wanted func() bool, interrupted func()) {
	x.translator = nil
	loop := x.server.loop
	end := loop.Now() + x.policy.StreamIdle
	loop.Go(func() {
		defer conn.Close()
		for err := error(nil); err == nil && wanted() && loop.Now() < end; {
			conn.Advance(len(conn.Bytes()))
			conn.ReleaseBuffer()
			conn.SetReadLimit(end - loop.Now())
			err = conn.Fill(stream.SmallBuffer, nil)
		}
		if conn.Halted() && wanted() {
			interrupted()
		}
	})
}

func headTooLongForPHP() *Fault {
	return &Fault{
		Status: http.StatusRequestHeaderFieldsTooLarge, Type: "http_request_error",
		Detail: fmt.Sprintf("PHP takes no request head above %d KiB", php.MaxHead>>10),
	}
}

func phpToggled(cluster string) *Fault {
	return &Fault{
		Status: http.StatusServiceUnavailable, Type: "proxy_internal_response", RetryAfter: true,
		Detail: fmt.Sprintf("a reload has switched php on or off in cluster %s while the request waited", cluster),
	}
}

// noTunnelToPHP returns the fault of a tunnel that carries no HTTP. Its client could run any file in FastCGI.
func noTunnelToPHP(cluster string) *Fault {
	return &Fault{
		Status: http.StatusForbidden, Type: "http_request_denied",
		Detail: fmt.Sprintf("cluster %s has php, so a tunnel to it may carry only HTTP", cluster),
	}
}
