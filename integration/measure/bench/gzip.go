package main

import (
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
)

// gzipScenario returns a scenario whose file the proxies compress, because of its extension.
func gzipScenario(name, title, extension, content string) scenario {
	s := fileScenario(name, title, content)
	s.gzip, s.extension, s.measure = true, extension, (*bench).fetchCompressed
	s.view.columns = append([]column{sizeColumn()}, s.view.columns...)
	s.furnish = func(at *site) error {
		at.Gzip = true
		return at.publish(s.path(), content)
	}
	return s
}

func sizeColumn() column {
	return column{"kB with gzip", func(m measurement) float64 { return float64(m.compressed) / kilobyte }, tenths}
}

// fetchCompressed measures the load, and then the size of one body.
func (b *bench) fetchCompressed(ctx context.Context, p *proxy) (measurement, error) {
	if _, err := b.load(ctx, p, warmup); err != nil { // the file was too new for Outrider's cache until now
		return measurement{}, err
	}
	measure := b.saturate
	if b.streams {
		measure = b.multiplex
	}
	m, err := measure(ctx, p)
	if err == nil {
		m.compressed, err = b.compressedSize(ctx, p)
	}
	return m, err
}

// compressedSize returns the length of the body as it is sent, and checks that it decodes to the file.
func (b *bench) compressedSize(ctx context.Context, p *proxy) (int, error) {
	c := b.clientOf(p)
	defer c.close()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.origin+b.path(), http.NoBody)
	if err != nil {
		return 0, err
	}
	request.Header.Set("Accept-Encoding", "gzip")
	response, err := c.nextPool().RoundTrip(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	var sent strings.Builder
	decoder, err := gzip.NewReader(io.TeeReader(response.Body, &sent))
	if err != nil {
		return 0, fmt.Errorf("%s is not compressed: %w", b.path(), err)
	}
	if plain, err := io.ReadAll(decoder); err != nil || string(plain) != b.file {
		return 0, fmt.Errorf("the body of %s does not decode to the file", b.path())
	}
	return sent.Len(), nil
}

// precompressed returns what a build step would store beside a file.
func precompressed(content string) string {
	var out strings.Builder
	encoder, _ := gzip.NewWriterLevel(&out, gzip.BestCompression) // it writes to memory, so nothing can fail
	_, _ = io.WriteString(encoder, content)
	_ = encoder.Close()
	return out.String()
}

// minified returns text of this size that resembles minified JavaScript, and likewise compresses to about a
// quarter. It is always the same.
func minified(size int) string {
	random := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // sample data
	names := rand.NewZipf(random, 1.2, 4, 5000)
	name := func() string { return strconv.FormatUint((names.Uint64()+1)*2654435761, 36) }
	statements := []string{
		"function %s(e,t){return %c.%s(t)}", "if(void 0!==e.%s)return %c.%s;", "var n=this.%s||%c.%s;",
		"for(let r=0;r<t.%s.length;r++)%c.push(%s(r));", "e.%s=%c=>%s(e,!0),", "case %q:%c=%s(n);break;",
	}
	var text []byte
	for len(text) < size {
		text = fmt.Appendf(text, statements[random.IntN(len(statements))], name(), "etnrio"[random.IntN(6)], name())
	}
	return string(text[:size])
}

// orders returns a JSON list of about this size, with repeated keys and varying values. It is always the same.
func orders(size int) string {
	random := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // sample data
	states := []string{"open", "paid", "shipped", "returned"}
	text := []byte("[")
	for id := 1; len(text) < size; id++ {
		text = fmt.Appendf(text, `{"id":%d,"customer":"%08x","state":%q,"total":%.2f,"currency":"EUR"},`,
			id, random.Uint32(), states[random.IntN(len(states))], 500*random.Float64())
	}
	return string(text[:len(text)-1]) + "]"
}
