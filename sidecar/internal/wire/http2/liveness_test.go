package http2

import (
	"testing"
	"time"
)

func TestAPingWaitsBehindADownload(t *testing.T) {
	l := liveness{sent: 10 << 20}
	payload := l.ping(0)
	if l.pingOverdue(10*time.Minute) || !l.pingOverdue(2*time.Hour) {
		t.Error("a client that reads 10 MB needs a long, finite time to answer")
	}
	l.heard(time.Minute)
	l.pong(payload)
	l.ping(2 * time.Minute)
	if l.pingOverdue(2*time.Minute+pingTimeout-1) || !l.pingOverdue(2*time.Minute+pingTimeout) {
		t.Error("a client that has read everything has pingTimeout to answer")
	}
}
