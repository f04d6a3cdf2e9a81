package record_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/scripting/record"
)

func TestKeysSignaturesAndRawBodiesStayOutOfRecords(t *testing.T) {
	const key, body = "madeup key", "madeup body"
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(body))
	signature := base64.StdEncoding.EncodeToString(mac.Sum(nil))
	ring := record.NewRing(3)
	script := load(t, `function route(req) {
  const key = 'madeup key', mac = __outriderNode.createHmac('sha256', key).update(req.rawBody).digest();
  if (req.method === 'PUT') throw new Error(key + ' gives ' + mac.toString('hex'));
  req.rawBody.fill(0);
  return { cluster: req.query.get('v') === mac.toString('base64') ? 'one' : 'two', requestHeaders: { 'X-A': mac.toString('base64url') } };
}`, ring, allHealthy())
	for _, spec := range []cases.RequestSpec{{Line: "POST /?v=" + url.QueryEscape(signature), Body: body}, {Line: "PUT /", Body: body}, {Line: "POST /?v=1"}} {
		request, err := cases.NewRequest(spec)
		if err != nil {
			t.Fatal(err)
		}
		script.RouteWith(request, scripting.CallOptions{})
	}
	var dump strings.Builder
	if err := record.Write(&dump, ring.All()); err != nil {
		t.Fatal(err)
	}
	for _, secret := range []string{"madeup", signature[:8], url.QueryEscape(signature)[:8], fmt.Sprintf("%.8x", mac.Sum(nil)), base64.URLEncoding.EncodeToString(mac.Sum(nil))[:8]} {
		if strings.Contains(dump.String(), secret) {
			t.Errorf("%s is in\n%s", secret, &dump)
		}
	}
	entries, err := record.Parse(strings.NewReader(dump.String()))
	if err != nil || len(entries) != 3 {
		t.Fatal(entries, err)
	}
	for i, want := range []string{"one [req.query req.rawBody]", "exception [req.rawBody]", "two []"} {
		if got := fmt.Sprint(entries[i].Decision.Outcome, " ", entries[i].Decision.Cluster, " ", entries[i].Replay(script, allHealthy()).Unknown); !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
			t.Errorf("request %d: %s, want %s", i, got, want)
		}
	}
}
