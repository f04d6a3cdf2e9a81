package identity

import (
	"bytes"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"net"
	"testing"
)

func key(b byte) []byte { return bytes.Repeat([]byte{b}, 32) }

func newIdentity(t *testing.T, name, label string, keys ...[]byte) *Identity {
	t.Helper()
	id, err := New(name, label, keys)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// handshake returns what the server has seen, and the errors of both ends.
func handshake(t *testing.T, client, server *tls.Config) (tls.ConnectionState, error) {
	t.Helper()
	ln, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	dialed := make(chan error)
	go func() {
		raw, err := net.Dial("tcp", ln.Addr().String())
		if err == nil {
			_, err = tls.Client(raw, client).Read(make([]byte, 1))
			_ = raw.Close()
		}
		dialed <- err
	}()
	conn, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, err = conn.Write([]byte{1})
	return conn.(*tls.Conn).ConnectionState(), errors.Join(err, <-dialed)
}

func TestServicesOfOneKeyKnowEachOthersName(t *testing.T) {
	shop, orders := newIdentity(t, "shop", "", key(1)), newIdentity(t, "orders", "", key(1))
	state, err := handshake(t, shop.Client("orders"), orders.Server())
	if err != nil || Peer(state) != "shop" || state.NegotiatedProtocol != "h2" || IsControl(state) {
		t.Errorf("peer %q, protocol %q, control %t: %v", Peer(state), state.NegotiatedProtocol, IsControl(state), err)
	}
	if state, err := handshake(t, shop.Control("orders"), orders.Server()); err != nil || !IsControl(state) {
		t.Errorf("control %t: %v", IsControl(state), err)
	}
	_, err = handshake(t, shop.Client("stock"), orders.Server())
	if wrong, ok := errors.AsType[*WrongServiceError](err); !ok || wrong.Got != "orders" {
		t.Errorf("a call to stock that reaches orders: %v", err)
	}
}

func TestEachEndRefusesAnotherKeyOrLabel(t *testing.T) {
	own := newIdentity(t, "shop", "", key(1))
	for name, other := range map[string]*Identity{
		"key":                 newIdentity(t, "shop", "", key(2)),
		"label":               newIdentity(t, "shop", "test", key(1)),
		"key that also knows": newIdentity(t, "shop", "", key(2), key(1)),
	} {
		if _, err := handshake(t, own.Client("shop"), other.Server()); !errors.Is(err, ErrOtherKey) {
			t.Errorf("server with another %s: %v", name, err)
		}
		if _, err := handshake(t, other.Client("shop"), own.Server()); !errors.Is(err, ErrOtherKey) {
			t.Errorf("client with another %s: %v", name, err)
		}
	}
}

func TestServerNeedsACertificateAndTLS13(t *testing.T) {
	id := newIdentity(t, "shop", "", key(1))
	anonymous, old := id.Client("shop"), id.Client("shop")
	anonymous.GetClientCertificate = nil
	old.MinVersion, old.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	for name, client := range map[string]*tls.Config{"no certificate": anonymous, "TLS 1.2": old} {
		if state, err := handshake(t, client, id.Server()); err == nil || state.HandshakeComplete {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestRotationWorksAtEveryStep(t *testing.T) {
	a, b := newIdentity(t, "a", "", key(1)), newIdentity(t, "b", "", key(1))
	toA, toB := b.Client("a"), a.Client("b")
	toB.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	for step, keys := range [][][]byte{{key(1), key(2)}, {key(2), key(1)}, {key(2)}} {
		for _, id := range []*Identity{a, b} {
			if err := id.SetKeys(keys); err != nil {
				t.Fatal(err)
			}
			_, back := handshake(t, toA, a.Server())
			state, err := handshake(t, toB, b.Server())
			if err != nil || back != nil || state.DidResume || id.Epoch() != uint64(step/2) {
				t.Fatalf("step %d of %s: %v, %v, resumed %t, epoch %d", step, id.name, err, back, state.DidResume, id.Epoch())
			}
		}
	}
	if _, err := handshake(t, newIdentity(t, "a", "", key(1), key(2)).Client("b"), b.Server()); !errors.Is(err, ErrOtherKey) {
		t.Errorf("a certificate of the removed key: %v", err)
	}
}

// Sidecars of different releases have to derive the same authority. The value is OpenSSL's.
func TestDerivationDoesNotChange(t *testing.T) {
	ca, err := deriveAuthority(key(1), "prod")
	if err != nil {
		t.Fatal(err)
	}
	if got := hex.EncodeToString(ca.key.Seed()); got != "bc84a758397676beef2baee7f8b3271159279afe258116aab88d88556ea4609a" {
		t.Errorf("seed %s", got)
	}
}
