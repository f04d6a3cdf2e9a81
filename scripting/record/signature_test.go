package record_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/url"
	"slices"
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
		if got := fmt.Sprint(entries[i].Decision.Outcome, " ", entries[i].Decision.Cluster, " ", entries[i].Replay(trialOf(t, script), allHealthy()).Unknown); !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
			t.Errorf("request %d: %s, want %s", i, got, want)
		}
	}
}

func TestARecordCannotReproduceRandomBytesThatBecameACredential(t *testing.T) {
	for header, reproduced := range map[string]bool{"Set-Cookie": false, "X-Session-Token": false, "X-Nonce": true} {
		ring := record.NewRing(1)
		script := load(t, `function route() {
  return { cluster: 'one', responseHeaders: { '`+header+`': 'id=' + __outriderNode.randomBytes(16).toString('hex') } };
}`, ring, allHealthy())
		request, err := cases.NewRequest(cases.RequestSpec{Line: "GET /"})
		if err != nil {
			t.Fatal(err)
		}
		sent := script.RouteWith(request, scripting.CallOptions{}).ResponseHeaders[0].Values[0]
		entry := slices.Collect(ring.All())[0]
		again := script.RouteWith(request, scripting.CallOptions{UUIDs: entry.UUIDs}).ResponseHeaders[0].Values[0]
		if unknown := entry.Replay(trialOf(t, script), allHealthy()).Unknown; (again == sent) != reproduced || (unknown == nil) != reproduced {
			t.Errorf("%s: sent %s; the record gives %s, and lacks %v", header, sent, again, unknown)
		}
	}
}
