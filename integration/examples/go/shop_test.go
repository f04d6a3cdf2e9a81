package shop

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

var shop, sidecar string // URLs

func TestMain(m *testing.M) {
	compose("up", "--detach")
	defer compose("down")
	shop, sidecar = "http://"+compose("port", "sidecar", "8080"), "http://"+compose("port", "sidecar", "6189")
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(100 * time.Millisecond) {
		if response, err := http.Get(shop); err == nil && response.Body.Close() == nil && response.StatusCode < 500 {
			break
		}
	}
	m.Run()
}

func TestADeclinedCardIsReported(t *testing.T) {
	checkout(t, rand.Text(), "4000", 402)
}

func TestAFailedPaymentIsNotRepeated(t *testing.T) {
	id, expect := rand.Text(), watch(t) // the shop passes the id on, so the fault hits this test alone
	override(t, fmt.Sprintf(`{"match": {"cluster": "payments", "headers": {"x-test": %q}}, "respond": {"status": 500}}`, id))
	checkout(t, id, "4242", 503)
	expect("cluster=payments&count=1&header.x-test=" + id)
}

func TestWithoutRedisNothingIsCharged(t *testing.T) {
	id, expect := rand.Text(), watch(t)
	remove := override(t, `{"match": {"cluster": "redis"}, "fault": {"reset": true}}`)
	checkout(t, id, "4242", 503)
	remove()
	checkout(t, id, "4242", 200)
	expect("cluster=payments&count=1&header.x-test=" + id)
}

// watch returns a function that asserts on the requests from now on, by the sidecar's clock.
func watch(t *testing.T) (expect func(query string)) {
	t.Helper()
	since := outrider(t, "GET", "/requests?since=0s", "").Now
	return func(query string) {
		t.Helper()
		outrider(t, "GET", "/requests?since="+since+"&"+query, "")
	}
}

// override adds an override until the test ends, even if it fails, or until remove is called.
func override(t *testing.T, body string) (remove func()) {
	t.Helper()
	id := outrider(t, "POST", "/overrides", body).ID
	remove = func() { outrider(t, "DELETE", fmt.Sprint("/overrides/", id), "") }
	t.Cleanup(remove)
	return remove
}

func compose(arguments ...string) string {
	words := append(strings.Fields(cmp.Or(os.Getenv("COMPOSE"), "docker compose")), arguments...)
	command := exec.Command(words[0], words[1:]...)
	command.Dir, command.Stderr = "..", os.Stderr
	output, err := command.Output()
	if err != nil {
		log.Panicf("%s: %v", command, err)
	}
	return strings.TrimSpace(string(output))
}

func checkout(t *testing.T, id, card string, want int) {
	t.Helper()
	if status, text := call(t, "POST", shop+"/checkout", `{"item": "tea", "card": "`+card+`"}`, "X-Test", id); status != want {
		t.Errorf("got %d %s, want %d", status, text, want)
	}
}

type reply struct {
	ID  int
	Now string
}

// outrider calls the admin API. It fails the test if the sidecar refuses, or if a count is wrong.
func outrider(t *testing.T, method, path, body string) (r reply) {
	t.Helper()
	token, err := os.ReadFile("../secrets/token")
	if err != nil {
		t.Fatal(err)
	}
	status, text := call(t, method, sidecar+path, body, "Authorization", "Bearer "+strings.TrimSpace(string(token)))
	alreadyGone := method == "DELETE" && status == 404
	if status >= 300 && !alreadyGone || json.Unmarshal([]byte(text), &r) != nil {
		t.Fatal(text)
	}
	return r
}

func call(t *testing.T, method, url, body, header, value string) (int, string) {
	t.Helper()
	request, _ := http.NewRequest(method, url, strings.NewReader(body))
	request.Header = http.Header{header: {value}, "Content-Type": {"application/json"}}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(text)
}
