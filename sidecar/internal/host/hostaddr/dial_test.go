package hostaddr

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

type fakeConn struct {
	net.Conn
	closed bool
}

func (c *fakeConn) Close() error {
	c.closed = true
	return nil
}

func TestTheFallbackIsUsedOnlyBetweenTwoRefusals(t *testing.T) {
	t.Parallel()
	const refused, timeout = syscall.ECONNREFUSED, syscall.ETIMEDOUT
	for name, c := range map[string]struct {
		attempts []error // in their order: preferred, fallback, preferred
		want     int     // the attempt whose result is returned
	}{
		"on all addresses":     {[]error{nil}, 0},
		"overloaded":           {[]error{timeout}, 0},
		"not listening":        {[]error{refused, refused}, 1},
		"on one address":       {[]error{refused, nil, refused}, 1},
		"starting":             {[]error{refused, nil, nil}, 2},
		"starting and overrun": {[]error{refused, nil, timeout}, 2},
	} {
		var made []*fakeConn
		dial := func(turn int) func() (net.Conn, error) {
			return func() (net.Conn, error) {
				i := len(made)
				if i%2 != turn || i == len(c.attempts) {
					t.Fatalf("%s: attempt %d is out of turn", name, i)
				}
				if made = append(made, new(fakeConn)); c.attempts[i] != nil {
					return nil, c.attempts[i]
				}
				return made[i], nil
			}
		}
		conn, err := unlessRefused(dial(0), dial(1))
		if len(made) != len(c.attempts) || !errors.Is(err, c.attempts[c.want]) || err == nil && conn != made[c.want] {
			t.Errorf("%s: %v after %d attempts, want the result of attempt %d", name, err, len(made), c.want)
		}
		for i, conn := range made {
			if c.attempts[i] == nil && conn.closed == (i == c.want) {
				t.Errorf("%s: connection %d: closed is %v", name, i, conn.closed)
			}
		}
	}
}
