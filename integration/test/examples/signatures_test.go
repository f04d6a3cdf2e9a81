package examples

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stripe/stripe-go/v85/webhook"
)

const (
	githubSecret = "It's a Secret to Everybody" // of the example in GitHub's "Validating webhook deliveries"
	stripeSecret = "whsec_example"
	linkSecret   = "secret of links"
)

// post returns the status of the response.
func post(t *testing.T, client *http.Client, url, header, value string, body io.Reader) int {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, body)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set(header, value)
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode
}

func TestWebhooksPassOnlyWithTheirProvidersSignature(t *testing.T) {
	t.Parallel()
	const githubBody, githubSignature = "Hello, World!", "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"
	github := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); string(body) != githubBody {
			w.WriteHeader(http.StatusTeapot)
		}
	})
	stripe := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); webhook.ValidatePayload(body, r.Header.Get("Stripe-Signature"), stripeSecret) != nil {
			w.WriteHeader(http.StatusTeapot)
		}
	})
	url := start(t, "webhooks.ts", twoClusters(github, stripe)) + "/webhooks/"

	event := "{\r\n  \"name\": \"Zoë \xff\"\n}\n" // neither parsing nor decoding would keep these bytes
	largest := event + strings.Repeat(" ", 1<<20-len(event))
	signed := func(body, secret string, age time.Duration) string {
		return webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{Payload: []byte(body), Secret: secret, Timestamp: time.Now().Add(-age)}).Header
	}
	for _, http2 := range []bool{false, true} {
		transport := &http.Transport{Protocols: new(http.Protocols)}
		transport.Protocols.SetUnencryptedHTTP2(http2)
		transport.Protocols.SetHTTP1(!http2)
		t.Cleanup(transport.CloseIdleConnections)
		for name, c := range map[string]struct {
			provider, signature, body string
			want                      int
		}{
			"GitHub's example":    {"github", githubSignature, githubBody, http.StatusOK},
			"a changed body":      {"github", githubSignature, githubBody + "\n", http.StatusUnauthorized},
			"a short signature":   {"github", githubSignature[:20], githubBody, http.StatusUnauthorized},
			"an event":            {"stripe", signed(event, stripeSecret, 0), event, http.StatusOK},
			"the largest event":   {"stripe", signed(largest, stripeSecret, 0), largest, http.StatusOK},
			"an old event":        {"stripe", signed(event, stripeSecret, time.Hour), event, http.StatusUnauthorized},
			"another secret":      {"stripe", signed(event, "whsec_other", 0), event, http.StatusUnauthorized},
			"another's signature": {"stripe", githubSignature, githubBody, http.StatusUnauthorized},
		} {
			header := map[string]string{"github": "X-Hub-Signature-256", "stripe": "Stripe-Signature"}[c.provider]
			withLength, inChunks := strings.NewReader(c.body), io.MultiReader(strings.NewReader(c.body))
			for _, body := range []io.Reader{withLength, inChunks} {
				if got := post(t, &http.Client{Transport: transport}, url+c.provider, header, c.signature, body); got != c.want {
					t.Errorf("%s, HTTP/2 %v, from a %T: %d, want %d", name, http2, body, got, c.want)
				}
			}
		}
	}
}

func TestLinksThatNodeSignsWorkUntilTheyExpire(t *testing.T) {
	t.Parallel()
	sidecar := start(t, "signed-url.ts", twoClusters(serve(t, http.NotFound), serve(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.RequestURI) })))
	sign := func(prefix string, seconds int) (link, signed string) {
		const code = "const [, secret, link] = process.argv; console.log(`${link}&signature=${require('node:crypto').createHmac('sha256', secret).update(link).digest('base64url')}`)"
		link = fmt.Sprintf("%sexpires=%d", prefix, time.Now().Unix()+int64(seconds))
		out, err := exec.Command("node", "-e", code, linkSecret, link).Output()
		if err != nil {
			t.Fatal(err)
		}
		return link, string(bytes.TrimSpace(out))
	}
	link, valid := sign("/caf%C3%A9%20menu.pdf?page=a+b&", 600)
	_, expired := sign("/menu.pdf?", -600)
	for target, want := range map[string]int{
		valid: http.StatusOK, expired: http.StatusGone, link: http.StatusForbidden, valid + "&page=2": http.StatusForbidden,
		strings.Replace(expired, "expires=", "expires=9", 1): http.StatusForbidden,
	} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, sidecar+target, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		request.Host = "files.example"
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		if response.Body.Close(); response.StatusCode != want || want == http.StatusOK && string(body) != link {
			t.Errorf("%s: %d %s, want %d", target, response.StatusCode, body, want)
		}
	}
}
