package php

import "bytes"

// With cgi.fix_pathinfo = 0, PHP-FPM compares its pm.status_path with PATH_INFO, so /index.php/status gets the status
// page, which lists the requests of other visitors. Only the response shows that this has happened.

const statusPageReport = "PHP-FPM has answered with its status page, which was withheld; set cgi.fix_pathinfo = 1 in php.ini"

// statusPageStart is the number of bytes within which each format of the status page shows what it is.
const statusPageStart = 512

// hasStatusPageHead reports whether a head has the fields of the status page. An app may send them too.
func hasStatusPageHead(head []byte) bool {
	return bytes.Contains(head, []byte("Expires: Thu, 01 Jan 1970 00:00:00 GMT\r\n")) &&
		bytes.Contains(head, []byte("Cache-Control: no-cache, no-store, must-revalidate, max-age=0\r\n"))
}

// beginsStatusPage reports whether a body is the status page as text, JSON, HTML, XML or OpenMetrics.
func beginsStatusPage(body []byte) bool {
	start := body[:min(len(body), statusPageStart)]
	for _, mark := range [...]string{"\nprocess manager: ", `,"process manager":`, "<title>PHP-FPM Status Page", "<process-manager>", "# HELP phpfpm_up "} {
		if bytes.Contains(start, []byte(mark)) {
			return true
		}
	}
	return false
}
