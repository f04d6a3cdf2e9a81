package admin

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
	"mime"
	"net/http"
	"time"
)

const (
	maxBody      = 1 << 20 // bytes
	maxSmallBody = 4 << 10 // bytes, for the requests that do not wait for a turn
	maxValues    = 20_000  // names, values and brackets in a body; each takes a few hundred bytes when it is parsed
)

// readEmptyBody reads the body of a write request without parameters, which must be empty or an
// empty JSON object.
func readEmptyBody(w http.ResponseWriter, r *http.Request) *errorResponse {
	return readJSONUpTo(w, r, &struct{}{}, maxSmallBody)
}

// readJSON decodes the body of a write request into parameters. An empty body leaves them
// unchanged. Unknown names are errors.
func readJSON(w http.ResponseWriter, r *http.Request, parameters any) *errorResponse {
	return readJSONUpTo(w, r, parameters, maxBody)
}

func readJSONUpTo(w http.ResponseWriter, r *http.Request, parameters any, limit int64) *errorResponse {
	if r.ContentLength == 0 {
		return nil
	}
	if kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || kind != "application/json" {
		return newError(http.StatusUnsupportedMediaType,
			"a body needs the header Content-Type: application/json, not %q", r.Header.Get("Content-Type"))
	}
	text, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return tooLarge(limit)
	}
	if hasTooManyValues(text) {
		return newError(http.StatusRequestEntityTooLarge, "the body has more than %d names and values; send fewer fields", maxValues)
	}
	if err == nil {
		err = decodeStrictly(text, parameters)
	}
	if err != nil {
		return newError(http.StatusBadRequest, "invalid body for %s: %v", r.URL.Path, err)
	}
	// The deadline was only for the body; if it expired later, it would cancel the request.
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	return nil
}

// hasTooManyValues reports whether a text has more than maxValues before its end or its first syntax error.
func hasTooManyValues(text []byte) bool {
	decoder := jsontext.NewDecoder(bytes.NewBuffer(text), json.DefaultOptionsV1())
	for range maxValues + 1 {
		if _, err := decoder.ReadToken(); err != nil {
			return false
		}
	}
	return true
}

// decodeStrictly decodes a value, unless the text is empty. Unknown names are errors.
func decodeStrictly(text []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	switch err := decoder.Decode(into); {
	case errors.Is(err, io.EOF):
		return nil
	case err != nil:
		return err
	}
	return atEnd(decoder)
}

var errTrailing = errors.New("unexpected data after the JSON value")

func atEnd(decoder *json.Decoder) error {
	_, err := decoder.Token()
	switch {
	case errors.Is(err, io.EOF):
		return nil
	case err == nil:
		return errTrailing
	}
	return err
}

func tooLarge(limit int64) *errorResponse {
	if limit < 1<<20 {
		return newError(http.StatusRequestEntityTooLarge, "the body is larger than %d KiB", limit>>10)
	}
	return newError(http.StatusRequestEntityTooLarge, "the body is larger than %d MiB", limit>>20)
}
