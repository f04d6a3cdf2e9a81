package cassette

import (
	"encoding/base64"
	"strings"
	"testing"
)

const listedKey = "made-up-deploy-key-21"

// upload returns a request with a file in base64.
func upload(file string) *Request {
	return post("/files", jsonType, `{"content":"`+base64.StdEncoding.EncodeToString([]byte(file))+`"}`)
}

func TestUploadsOfListedSecretsPlayWithDummyValuesOfAnyLength(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"", "K=", "KE=", "KEY="} {
		settings := func(key string) *Request { return upload(name + key + "\nA=b") }
		o := Options{Variables: map[string]string{"A": listedKey, "B": "other-made-up-key"}, Warn: func(err error) { t.Error(err) }}
		c := open(t, o)
		record(t, c, settings(o.Variables["A"]), "a")
		record(t, c, settings(o.Variables["B"]), "b")
		contentOf(t, c)
		o.File, o.Variables = c.File(), map[string]string{"A": "dummy-a", "B": "dummyb"}
		c = open(t, o.in(Play))
		expect(t, c, settings("dummyb"), "b", "b")
		expect(t, c, settings("dummy-a"), "a", "a")
		expect(t, c, upload(name+"dummy-a\nA=c"), "unknown")
	}
}

func TestAPlayedFileWithAPlaceholderNeverReachesTheService(t *testing.T) {
	t.Parallel()
	c := open(t, Options{Variables: map[string]string{"KEY": listedKey}})
	record(t, c, get("/file"), base64.StdEncoding.EncodeToString([]byte("K="+listedKey)))
	record(t, c, upload("K="+listedKey+"\nA=b"), "saved")
	played, err := base64.StdEncoding.DecodeString(answer(t, c, get("/file")))
	if err != nil || string(played) != "K=R3DACTxxxxxxxxxxxxxxx" {
		t.Fatalf("played %q, %v", played, err)
	}
	expect(t, c, upload(string(played)+"\nA=b"), "saved")
	if _, err := c.Find(upload(string(played) + "\nA=c")); err == nil || !strings.Contains(err.Error(), "carries a placeholder") {
		t.Errorf("got %v", err)
	}
}
