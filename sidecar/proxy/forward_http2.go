package proxy

import (
	"errors"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/http2"
	"outrider/sidecar/internal/wire/stream"
)

// connectShared opens a stream on a shared session with b. A burst of requests connects only as
// many sessions as it needs. A request whose place another one takes waits again, for the connect
// timeout in all.
func (x *forwarding) connectShared(b *cluster.Backend) error {
	var until time.Time
	for {
		pending, own := x.up.pool.sessions.share(x)
		if pending == nil {
			return nil
		}
		if own {
			x.up.pending = pending
			break
		}
		if until.IsZero() {
			x.beginConnectWait()
			until = time.Now().Add(x.capTimeout(x.policy.Connect))
		}
		if other := x.awaitReplica(b, pending, until); other != nil {
			return x.changeReplica(b, other)
		}
		ready, err := x.awaitSession(pending, until)
		if err != nil {
			return err
		}
		if !ready {
			break
		}
	}
	if x.timedOut() {
		x.up.pending.finish(nil)
		return stream.ErrTimeout
	}
	err := x.dial(b)
	x.up.pending.finish(x.up.session.Session)
	return err
}

// awaitSession waits for a session that another request connects. It reports false if that fails or takes
// too long, and returns the errors of Await.
func (x *forwarding) awaitSession(p *pendingSession, until time.Time) (ready bool, err error) {
	if err := x.awaitWithDeposit(p.dialed, nil, time.Until(until)); err != nil || !isClosed(p.dialed) || p.session == nil {
		return false, err
	}
	greeting := p.session.Greeting()
	err = x.awaitWithDeposit(greeting, nil, time.Until(until))
	return err == nil && isClosed(greeting) && p.session.Greeted(), err
}

// openFirstStream opens the stream for which a session was connected.
func (x *forwarding) openFirstStream(s session) error {
	if x.policy.Sidecars {
		if err := x.awaitAcceptance(s.Session); err != nil {
			return err
		}
	}
	if !x.openStream(s) {
		s.Retire()
		if x.guessedHTTP2(s.Session, s.Refusal()) {
			return guessError{s.Refusal()}
		}
		return s.Refusal()
	}
	if s.shared {
		x.up.pool.sessions.put(s)
	}
	return nil
}

// noteHTTP2 records that the backend has responded, if it has done so over HTTP/2.
func (u *upstream) noteHTTP2() {
	if u.stream != nil && !u.pool.protocols.spokeHTTP2.Load() { // a load is cheaper
		u.pool.protocols.spokeHTTP2.Store(true)
	}
}

// guessedHTTP2 reports whether the request alone was the reason to speak HTTP/2 on s, where it has failed with err, and
// the backend has not shown that it understands it, on this connection or an earlier one. s may be nil.
func (x *forwarding) guessedHTTP2(s *http2.Session, err error) bool {
	if x.policy.Protocol != cluster.ByRequest || s == nil || s.Greeted() {
		return false
	}
	spoke := &x.up.pool.protocols.spokeHTTP2
	if errors.Is(err, http2.ErrHTTP1) { // another server has taken the address
		spoke.Store(false)
	}
	return !spoke.Load()
}

// guessError is the reason why such a session has ended before its first stream was opened.
type guessError struct{ error }

func (e guessError) Unwrap() error { return e.error }

// openStream makes a new stream of s the connection of the current attempt. It reports false if
// the session takes no request.
func (x *forwarding) openStream(s session) bool {
	st, _ := x.server.upstreamStreams.Get().(*http2.Stream)
	if st == nil {
		st = new(http2.Stream)
		st.Init(nil)
	}
	reused, ok := s.Open(st)
	if !ok {
		x.server.upstreamStreams.Put(st)
		return false
	}
	if x.client.stream != nil {
		st.WantTrailer()
	}
	x.up.conn, x.up.stream, x.up.session, x.up.reused = &st.Conn, st, s, reused
	if x.client.pacer != nil {
		x.server.budget.ExpectReadAhead(http2.InitialWindow)
	}
	x.up.generation = s.generation
	return true
}

// close closes the connection, or the stream of HTTP/2. A session that the request had to itself
// returns to the pool if it is reusable.
func (u *upstream) close(s *Server) {
	if u.givenUp() {
		u.conn.Abort()
	} else {
		u.conn.Close()
	}
	if u.stream != nil {
		s.upstreamStreams.Put(u.stream)
		switch {
		case u.session.shared:
		case u.reusable:
			u.pool.protocols.distantWindow.Store(int64(u.session.DistantWindow()))
			u.pool.sessions.put(u.session)
		default:
			u.session.Retire()
		}
	}
	u.conn, u.stream = nil, nil
}

// newSession starts HTTP/2 on the new connection. The result is empty if it uses HTTP/1.1.
func (d *dialing) newSession() (session, error) {
	if !d.transport.mayBeHTTP2() {
		return session{}, nil
	}
	encrypted := d.target.TLS != nil
	lacksHTTP2 := encrypted && negotiated(d.conn) != alpnHTTP2
	d.pool.protocols.lacksHTTP2.Store(lacksHTTP2)
	switch {
	case lacksHTTP2 && d.policy.Protocol == cluster.Negotiated:
		return session{}, nil
	case lacksHTTP2:
		d.conn.Close()
		return session{}, &stream.HandshakeError{Err: errNoHTTP2}
	case d.noHTTP1:
		d.pool.protocols.noHTTP1Until.Store(int64(d.server.loop.Now() + noHTTP1For))
	}
	options := http2.Options{Secure: encrypted, Idle: d.policy.UpstreamIdle, Limits: responseLimits(&d.server.settings.Load().Limits, d.policy)}
	if d.policy.Sidecars {
		options.Ping = pingReplicaAfter
	}
	return session{http2.NewClient(d.conn, options), d.policy.TLS, d.generation, d.transport == sharedSession}, nil
}

var errNoHTTP2 = errors.New("the backend does not offer HTTP/2 (ALPN): set `protocol: auto`")

// refusedStream reports whether the backend has said that it did not process the request.
func refusedStream(err error) bool {
	_, refused := errors.AsType[*http2.RefusedError](err)
	return refused
}

// joinStreams tells the client's stream what the text of the response does not say about the
// backend's.
func (x *exchange) joinStreams(sameLength bool) {
	if sameLength {
		x.client.stream.TakeLength(x.up.stream)
	}
	if x.up.session.shared {
		x.client.stream.ExpectCancel(0)
	}
}

// expectDeadline spares a client that resets its calls at their deadline, which it reaches just before
// we do. Otherwise a slow backend would cost the client its connection, with all other calls on it.
func (x *forwarding) expectDeadline() {
	if x.timeout > 0 && x.up.session.shared && x.client.stream != nil {
		x.client.stream.ExpectCancel(x.deadline() - x.server.clock() - x.timeout/2)
	}
}
