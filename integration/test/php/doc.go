// Package php tests the program in front of Debian's PHP-FPM, in a network namespace with only loopback:
// with WordPress on MariaDB, with a WebDAV server, and with small pages. It also tests buffer_responses
// with gunicorn.
package php
