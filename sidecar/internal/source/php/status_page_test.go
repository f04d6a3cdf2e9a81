package php

import (
	"errors"
	"io"
	"strings"
	"testing"

	"outrider/integration/testkit/fastcgi"
)

func TestAPathAfterAFileDoesNotGetTheStatusPage(t *testing.T) {
	t.Parallel()
	const head = "Expires: Thu, 01 Jan 1970 00:00:00 GMT\r\nCache-Control: no-cache, no-store, must-revalidate, max-age=0\r\n\r\n"
	const page = "pool:  www\nprocess manager:  static\n"
	for _, row := range []struct{ output, pathInfo, status string }{
		{head + page, "/status", "404"},
		{head + "the app's own page", "/status", "200"},
		{"\r\n" + page, "/status", "200"},
		{head + page, "", "200"}, // the configuration has named this file
	} {
		for _, size := range []int{1, 7, atOnce} {
			got := decodeCall(fastcgi.Output(row.output)+fastcgi.Output("the rest")+fastcgi.End, size, Call{Program: &Program{PathInfo: row.pathInfo}})
			end, withheld := "the rest", row.status == "404"
			if withheld {
				end = "Content-Length: 0\r\n\r\n"
			}
			if !strings.HasPrefix(got.output, "HTTP/1.1 "+row.status) || !strings.HasSuffix(got.output, end) ||
				strings.Contains(got.logged, "cgi.fix_pathinfo") != withheld || !errors.Is(got.err, io.EOF) {
				t.Errorf("%+v in pieces of %d: got %+v", row, size, got)
			}
		}
	}
}
