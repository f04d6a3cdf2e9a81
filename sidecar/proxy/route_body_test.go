package proxy_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/proxy"
)

func TestRouterCanReadOnAfterAPartOfTheBody(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, routed(asked{route: func(r *proxy.Request) proxy.Decision {
			text := ""
			for _, wanted := range []int{2, 2, 5} {
				body, complete, err := r.ReadBody(func(part []byte) bool { return len(part) < wanted })
				text += fmt.Sprintln(string(body), complete, err)
			}
			return says(text)
		}}))
		c := dialRaw(t, sc.addr).send(strings.TrimSuffix(postHello, "llo"))
		time.Sleep(time.Second)
		expectBody(t, c.send("llo").response(), "he false <nil>\nhe false <nil>\nhello true <nil>\n")
	})
}
