//go:build integration

package outbound

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const accessKey, secretKey = "test-access-key", "test-secret-key-1234"

// bucket is a mock of S3 that verifies signatures, and lists one object on each page.
type bucket struct {
	mu      sync.Mutex // guards objects
	objects map[string][]byte
}

func (b *bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body := readPayload(r)
	b.mu.Lock()
	defer b.mu.Unlock()
	switch key := r.URL.Path[1:]; {
	case !isSigned(r, body):
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<Error><Code>SignatureDoesNotMatch</Code></Error>")
	case r.Method == http.MethodPut:
		b.objects[key] = body
	case key != "":
		_, _ = w.Write(b.objects[key])
	default:
		keys := slices.Sorted(maps.Keys(b.objects))
		page, _ := strconv.Atoi(strings.TrimPrefix(r.FormValue("continuation-token"), "page/"))
		fmt.Fprintf(w, "<ListBucketResult><Contents><Key>%s</Key></Contents><IsTruncated>%t</IsTruncated><NextContinuationToken>page/%d</NextContinuationToken></ListBucketResult>",
			keys[page], page+1 < len(keys), page+1)
	}
}

// readPayload returns the body without the chunks in which boto3 1.36 and newer send an object and its checksum.
func readPayload(r *http.Request) []byte {
	body, _ := io.ReadAll(r.Body)
	if r.Header.Get("Content-Encoding") == "aws-chunked" {
		body, _ = io.ReadAll(httputil.NewChunkedReader(bytes.NewReader(body)))
	}
	return body
}

var authorization = regexp.MustCompile(`^AWS4-HMAC-SHA256 Credential=` + accessKey + `/(\S+), SignedHeaders=(\S+), Signature=(\w+)$`)

// isSigned verifies AWS Signature Version 4 against the request as it has arrived.
func isSigned(r *http.Request, body []byte) bool {
	parts := authorization.FindStringSubmatch(r.Header.Get("Authorization"))
	payload := r.Header.Get("X-Amz-Content-Sha256")
	if parts == nil || !slices.Contains([]string{digest(body), "UNSIGNED-PAYLOAD", "STREAMING-UNSIGNED-PAYLOAD-TRAILER"}, payload) {
		return false
	}
	scope, signed, signature := parts[1], parts[2], parts[3]
	path, query, _ := strings.Cut(r.RequestURI, "?")
	lines := []string{r.Method, path, strings.Join(slices.Sorted(strings.SplitSeq(query, "&")), "&")}
	r.Header.Set("Host", r.Host)
	for name := range strings.SplitSeq(signed, ";") {
		lines = append(lines, name+":"+strings.Join(r.Header.Values(name), ","))
	}
	canonical := strings.Join(append(lines, "", signed, payload), "\n")
	toSign := strings.Join([]string{"AWS4-HMAC-SHA256", r.Header.Get("X-Amz-Date"), scope, digest([]byte(canonical))}, "\n")
	key := []byte("AWS4" + secretKey)
	for _, text := range append(strings.Split(scope, "/"), toSign) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		key = mac.Sum(nil)
	}
	return hex.EncodeToString(key) == signature
}

func digest(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }
