package cassette

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func awsChunks(content []byte, size int, signature string) (body []byte) {
	for chunk := range slices.Chunk(content, size) {
		body = fmt.Appendf(body, "%x;chunk-signature=%s\r\n%s\r\n", len(chunk), signature, chunk)
	}
	return fmt.Appendf(body, "0;chunk-signature=%s\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n", signature)
}

func TestAStreamingUploadToS3IsComparedByItsContent(t *testing.T) {
	for coding, pack := range map[string]func(string) string{"": strings.Clone, "aws-chunked": strings.Clone, "gzip,aws-chunked": compressed} {
		upload := func(content string, size int, signature string) *Request {
			content = pack(content)
			r := post("/bucket/key", "", string(awsChunks([]byte(content), size, signature)))
			return with(with(r, "Content-Encoding", coding), "X-Amz-Decoded-Content-Length", strconv.Itoa(len(content)))
		}
		c := open(t, Options{})
		record(t, c, upload("\x00\xff\r\nbinary", 4, "aa"), "binary")
		record(t, c, upload(`{"password":"hunter2"}`, 13, "aa"), "json")
		c = restarted(t, c)
		expect(t, c, upload("\x00\xff\r\nbinary", 5, "bb"), "binary")
		expect(t, c, upload(`{"password":"other"}`, 5, "bb"), "json")
		expect(t, c, upload("\x00\xff\r\nother", 4, "aa"), "unknown")
		if strings.Contains(contentOf(t, c), "hunter2") {
			t.Errorf("%q: the file has the password", coding)
		}
	}
}

func FuzzAWSChunksAreJoined(f *testing.F) {
	f.Add([]byte("5\r\nab"), uint8(2))
	f.Add([]byte("\r\n\r\n0\r\n"), uint8(1))
	f.Fuzz(func(t *testing.T, content []byte, size uint8) {
		joinAWSChunks(content) // must not panic
		if joined, ok := joinAWSChunks(awsChunks(content, int(size)+1, "aa")); !ok || !bytes.Equal(joined, content) {
			t.Errorf("%q, %v", joined, ok)
		}
	})
}

func TestALabelInContentEncodingIsRecordedAndPlayed(t *testing.T) {
	for _, label := range []string{"UTF-8", "none", "aws-chunked"} {
		c := open(t, Options{})
		recordAs(t, c, with(get("/"), "Accept-Encoding", "*"), []Field{{"Content-Encoding", label}}, "tea")
		if r := played(t, restarted(t, c), get("/")); string(r.Body) != "tea" || valueOf(r.Header, "Content-Encoding") != label {
			t.Errorf("%s: %+v", label, r)
		}
	}
}
