package cassette

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"

	"outrider/sidecar/internal/source/cassette/redact"
)

// redacted returns the exchange with placeholders. plain is the decoded body of the response. All
// credentials are learned first, because one may occur before the place that names it.
func (r *Recording) redacted(plain []byte) (*Request, *Response) {
	sent, received := r.lookup().request, r.response
	received.Body = plain
	names, vault := r.cassette.rules.names.WithCompared(varyOf(&received)), r.cassette.rules.vault
	var found redact.Masked
	received.filtered(names.Inspect(&found))
	vault.Learn(&r.lookup().credentials)
	vault.Learn(&found)
	for _, f := range sent.Header {
		if names.EndsLikeKey(f.Name) {
			vault.LearnUnlessID(f.Value)
		}
	}

	first := r.firstNumber(len(found.Values) > 0)
	request := sent.filtered(vault.Replace(names, first))
	if !bytes.Equal(request.Body, sent.Body) { // a checksum would let a password be guessed
		request.Header = withoutChecksums(request.Header)
	}
	response := received.filtered(vault.ReplaceInResponse(names, first))
	if bytes.Equal(response.Body, r.response.Body) {
		return request, response
	}
	response.Header, response.Trailer = withoutChecksums(response.Header), withoutChecksums(response.Trailer)
	if hasChecksumETag(response.Header, r.response.Body) {
		response.Header = without(response.Header, "ETag")
	} else if tag := digestIn(valueOf(received.Header, "ETag"), plain); tag != "" && !bytes.Equal(response.Body, plain) { // clients may need an ETag
		vault.Add(tag)
		response.Header = filterFields(vault.ReplaceInResponse(names, first).Field, withoutChecksums(slices.Clone(received.Header)))
	}
	return request, response
}

// firstNumber returns the number from which the new placeholders of the exchange are counted. Those of a login
// are random, because other sidecars and other branches record logins that look the same. The others follow from
// what the file shows, so that they are the same in the next recording.
func (r *Recording) firstNumber(isLogin bool) int {
	if isLogin {
		return 1 + rand.N(redact.MaxNumber)
	}
	l := r.lookup()
	shown := fmt.Append(nil, l.request.Method, r.cassette.rules.secrets.HideTarget(l.request.Target), l.caller().variables, r.response.Status, r.Size())
	return 1 + int(crc32.ChecksumIEEE(shown)%redact.MaxNumber)
}

// checkSecrets returns an error if an exchange still has the value of a variable. The filters leave names and
// syntax alone, so they cannot promise that.
func (r *rules) checkSecrets(request *Request, response *Response) error {
	for _, part := range [][2]string{{"request", request.flat()}, {"response", response.flat()}} {
		if names := r.listedIn(part[1]); names != nil {
			return fmt.Errorf("the %s has the value of %s where it cannot be replaced, such as in the name of a header, or with unusual escapes; "+
				"record with another value, or write a stub for this request", part[0], names[0])
		}
	}
	return nil
}

// flat returns all parts of a request as one text.
func (r *Request) flat() string { return flatten(r.Method+" "+r.Target, r.Header, r.Body) }

// flat returns all parts of a response as one text.
func (r *Response) flat() string {
	return flatten(r.Reason, slices.Concat(r.Header, r.Trailer), r.Body)
}

// filtered returns a copy of a request with a decoded body, after a filter.
func (r *Request) filtered(f redact.Filter) *Request {
	return &Request{Method: r.Method, Target: f.Target(r.Target), Header: filterFields(f.RequestField, r.Header), Body: filterBody(f, r.Header, r.Body)}
}

// filtered returns the reason, the fields and the decoded body of a response after a filter.
func (r *Response) filtered(f redact.Filter) *Response {
	return &Response{
		Reason: f.Field("", r.Reason), Header: filterFields(f.Field, r.Header), Body: filterBody(f, r.Header, r.Body), Trailer: filterFields(f.Field, r.Trailer),
	}
}

func filterFields(filter func(name, value string) string, fields []Field) []Field {
	clean := make([]Field, len(fields))
	for i, field := range fields {
		clean[i] = Field{field.Name, filter(field.Name, field.Value)}
	}
	return clean
}

func filterBody(f redact.Filter, header []Field, body []byte) []byte {
	return []byte(f.Body(valueOf(header, "Content-Type"), string(body)))
}
