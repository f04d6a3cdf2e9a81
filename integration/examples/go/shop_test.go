package shop

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
)

// call returns the status and the body of a response.
func call(t *testing.T, method, url, body, header, value string) (int, string) {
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

func outrider(t *testing.T, method, path, body string) (int, string) {
	token, _ := os.ReadFile("../secrets/token")
	return call(t, method, cmp.Or(os.Getenv("OUTRIDER_URL"), "http://127.0.0.1:6189")+path, body, "Authorization", "Bearer "+strings.TrimSpace(string(token)))
}

// checkout expects a status for an order. failure is that of the payments service, for this test alone.
func checkout(t *testing.T, item, card, failure string, want int) {
	test := rand.Text()
	if failure != "" {
		outrider(t, "POST", "/overrides", fmt.Sprintf(`{"match": {"cluster": "payments", "headers": {"x-test": %q}}, %s}`, test, failure))
	}
	order := fmt.Sprintf(`{"item": %q, "card": %q}`, item, card)
	if status, text := call(t, "POST", cmp.Or(os.Getenv("SHOP_URL"), "http://127.0.0.1:8080")+"/checkout", order, "X-Test", test); status != want {
		t.Errorf("%d %s", status, text)
	}
}

func TestAnOrderIsPaid(t *testing.T)           { checkout(t, "tea", "4242", "", 200) }
func TestADeclinedCardIsReported(t *testing.T) { checkout(t, "tea", "4000", "", 402) }
func TestWithoutPaymentsTheShopSaysSo(t *testing.T) {
	checkout(t, "tea", "4242", `"respond": {"status": 500}`, 503)
}
func TestTheShopDoesNotWaitForSlowPayments(t *testing.T) {
	checkout(t, "tea", "4242", `"fault": {"delay": "5s"}`, 504)
}

func TestAnOrderIsPaidOnce(t *testing.T) {
	outrider(t, "DELETE", "/requests", "")
	checkout(t, "cup", "4242", "", 200)
	if status, text := outrider(t, "GET", "/requests?cluster=payments&path=/charges&count=1", ""); status != 200 {
		t.Error(text)
	}
}

// A connection to Redis has no header that names its test, so these faults apply to all, until they end.
func TestWithoutRedisNothingIsCharged(t *testing.T) {
	for _, fault := range []string{`{"reset": true}`, `{"hang": true}`} {
		outrider(t, "DELETE", "/requests", "")
		outrider(t, "POST", "/overrides", `{"match": {"cluster": "redis"}, "fault": `+fault+`}`)
		checkout(t, "tea", "4242", "", 503)
		outrider(t, "DELETE", "/overrides", "")
		checkout(t, "tea", "4242", "", 200)
		if status, text := outrider(t, "GET", "/requests?cluster=payments&count=1", ""); status != 200 {
			t.Error(text)
		}
	}
}
