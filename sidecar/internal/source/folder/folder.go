// Package folder answers requests with the files of a directory. It knows no connection: a [Response]
// is the text that an HTTP/1.1 backend would send.
//
// The kernel or [os.Root] confines links to the directory, and [http.ServeContent] judges conditions and
// ranges. Nothing is cached. The Go runtime tracks every system call made here, so a slow disk blocks
// only the goroutine that waits for it.
package folder

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync/atomic"
	"syscall"
)

// Folder is a directory whose files are served. Its methods may be called from any goroutine.
type Folder struct {
	Dir      string
	Fallback string // Fallback names the file below Dir for pages that do not exist. It may be empty.

	// Links lists the directories outside Dir into which its links may lead.
	Links []string
	// OtherIndex is the index of a directory that has no index.html. It may be empty.
	OtherIndex string
	// Withhold returns an error for a file that must not be sent. It may be nil, and any goroutine may call it.
	Withhold func(Candidate) error

	lookups atomic.Int64 // lookups counts the calls that wait for the disk.
	prober  prober
}

// maxLookups limits the requests that wait for one folder's disk, since each of them holds a thread.
const maxLookups = 1024

var errBusy = fmt.Errorf("%d requests are already waiting for the disk", maxLookups)

// Request is a request for a file.
type Request struct {
	Method       string
	Target       string                   // Target is the escaped path and query, after any rewrite.
	ClientTarget func() string            // ClientTarget returns them as the client has sent them.
	Header       func(name string) string // Header returns "" if there is no such field.
}

func (q *Request) reads() bool { return q.Method == http.MethodGet || q.Method == http.MethodHead }

// Respond returns the response to a request, which the caller has to close. It returns an error if
// the system cannot tell whether the file exists.
func (f *Folder) Respond(q *Request) (*Response, error) {
	if !f.beginLookup() {
		return nil, errBusy
	}
	defer f.endLookup()
	r := newResponse(q)
	r.dir = f.Dir
	escaped, _, _ := strings.Cut(q.Target, "?")
	found, err := f.find(escaped)
	if isAbsent(err) && f.Fallback != "" && q.reads() {
		r.varies = path.Ext(escaped) != ""
		if !r.varies || strings.Contains(q.Header("Accept"), "text/html") {
			found, err = f.openFallback()
		}
	}
	if err == nil && !found.redirects(q) {
		if err = f.withhold(&found); err != nil {
			found.close()
		}
	}
	if err != nil {
		return r.refuse(err)
	}
	r.serve(q, &found)
	return r, nil
}

// beginLookup reports whether another call may wait for the disk. If so, endLookup has to follow.
func (f *Folder) beginLookup() bool {
	if f.lookups.Add(1) > maxLookups {
		f.endLookup()
		return false
	}
	return true
}

func (f *Folder) endLookup() { f.lookups.Add(-1) }

// Has reports whether a result of [Name] is a regular file. It returns an error if it cannot tell.
func (f *Folder) Has(name string) (bool, error) {
	if !f.beginLookup() {
		return false, errBusy
	}
	defer f.endLookup()
	found, err := f.open(name)
	if isAbsent(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	found.close()
	return true, nil
}

// NotFound returns a 404. A nil reason means that there is no such file.
func NotFound(q *Request, reason error) *Response {
	if reason == nil {
		reason = errMissing
	}
	r, _ := newResponse(q).refuse(reason)
	return r
}

// Check returns an error if the directory or its fallback cannot be read now.
func (f *Folder) Check() error {
	top, err := f.openInside(".")
	if err != nil {
		return err
	}
	top.close()
	if f.Fallback == "" {
		return nil
	}
	found, err := f.openFallback()
	if err != nil {
		return err
	}
	found.close()
	return nil
}

// unreadable returns the error for a failure to open the directory itself.
func (f *Folder) unreadable(err error) error {
	return fmt.Errorf("cannot read the folder %s: %w", f.Dir, withoutPath(err))
}

func (f *Folder) openFallback() (file, error) {
	found, err := f.open(f.Fallback)
	if err != nil {
		return file{}, fmt.Errorf("cannot read the fallback %s in the folder %s: %w", f.Fallback, f.Dir, err)
	}
	return found, nil
}

// withoutPath removes the path from an error, for a message that already names it.
func withoutPath(err error) error {
	if inner, ok := errors.AsType[*fs.PathError](err); ok {
		return inner.Err
	}
	return err
}

// statusFor returns the status of a failed lookup; false if the system has failed.
func statusFor(err error) (int, bool) {
	switch errno, _ := errors.AsType[syscall.Errno](err); errno {
	case 0, syscall.ENOENT, syscall.ENOTDIR, syscall.ELOOP:
		return http.StatusNotFound, true
	case syscall.EACCES, syscall.EPERM:
		return http.StatusForbidden, true
	}
	return 0, false
}
