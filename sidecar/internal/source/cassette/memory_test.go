package cassette

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"outrider/integration/testkit/faketime"
)

func TestCassettesStopRecordingBeforeTheyFillTheirMemory(t *testing.T) {
	t.Parallel()
	const total, want = programSize + 4<<20, "too large for a memory limit of 12 MiB"
	memory, page := &Memory{Total: total}, &Response{Body: []byte(strings.Repeat(" ", 200_000))}
	first, second := open(t, Options{Memory: memory}), open(t, Options{Memory: memory})
	if err := exchange(first, get("/"), &Response{Body: make([]byte, total/bodyCopies)}); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("a large body: %v", err)
	}
	var err error
	for i := 0; err == nil && i < 100; i++ {
		err = exchange(first, get(fmt.Sprint("/", i)), page)
	}
	if size := len(contentOf(t, first)); !strings.Contains(fmt.Sprint(err), want) || size > total/2 || size < total/4 {
		t.Errorf("after %d bytes: %v", size, err)
	}
	if err := exchange(second, get("/"), page); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("another cassette: %v", err)
	}
	memory.Keep([]string{second.File()})
	if err := exchange(second, get("/"), page); err != nil {
		t.Errorf("after the first cassette has left: %v", err)
	}

	full := Options{File: first.File(), Mode: Record, Memory: &Memory{Total: programSize + first.index.size + 600_000}}
	played(t, open(t, full.in(Play)), get("/0"))
	full.Memory.Total -= 600_000
	if _, err := Open(full); !strings.Contains(fmt.Sprint(err), "api.har is too large for a memory limit") {
		t.Errorf("a file that cannot fit: %v", err)
	}
}

func TestAFullCassetteCanBeRecordedAgain(t *testing.T) {
	t.Parallel()
	c, page := open(t, Options{}), &Response{Body: []byte(strings.Repeat(" ", 200_000))}
	for i := range 50 {
		record(t, c, get(fmt.Sprint("/", i)), string(page.Body))
	}
	contentOf(t, c)
	c = open(t, Options{File: c.File(), Mode: Record, Memory: &Memory{Total: 19 << 20}})
	if again, other := exchange(c, get("/0"), page), exchange(c, get("/new"), page); again != nil || other == nil {
		t.Errorf("a known request: %v; a new one: %v", again, other)
	}
}

func TestAReloadedCassetteHoldsNoSecondCopyOfItsEntries(t *testing.T) {
	t.Parallel()
	c := open(t, Options{})
	record(t, c, get("/?at=1"), "known")
	contentOf(t, c)
	next := open(t, Options{File: c.File(), Before: c, Ignore: []string{"at"}})
	if expect(t, next, get("/?at=2"), "known"); &next.saved.entries[0].text[0] != &c.saved.entries[0].text[0] {
		t.Error("the text was copied")
	}
}

func TestALongRunWritesAFewTimesTheSizeOfItsFile(t *testing.T) {
	faketime.Parallel(t)
	faketime.Test(t, func(t *testing.T) {
		c, written, last := open(t, Options{}), int64(0), version{}
		for i := range 160 {
			take(t, c, get(fmt.Sprint("/", i)), nil, strings.Repeat(" ", 50_000))
			time.Sleep(maxPause / 2)
			synctest.Wait()
			if now := c.look(); now != last && now.size > largeFile {
				written, last = written+now.size, now
			}
		}
		time.Sleep(maxPause)
		synctest.Wait()
		if n := open(t, Options{File: c.File()}).Len(); n != 160 || written > 5*c.look().size {
			t.Errorf("the file has %d entries and %d bytes, after writes of %d bytes", n, c.look().size, written)
		}
	})
}

// countedFile counts the bytes that are read.
type countedFile struct {
	io.ReadSeeker

	read int
}

func (f *countedFile) Read(b []byte) (int, error) {
	n, err := f.ReadSeeker.Read(b)
	f.read += n
	return n, err
}

func TestAFileThatCannotLoadIsNotReadToItsEnd(t *testing.T) {
	t.Parallel()
	c, large := open(t, Options{Memory: &Memory{Total: programSize + 1<<20}}), strings.Repeat("x", 8<<20)
	for _, row := range []struct{ text, want string }{
		{`{"log": {"entries": [{"comment": "` + large + `"}]}}`, "too large for a memory limit"},
		{`{"log": {"pages": ["` + large + `"], "entries": []}}`, "too large for a memory limit"},
		{`{"log": {"entries": [` + "\n<<<<<<< HEAD" + large, ":2:1: this is not a HAR file"},
	} {
		file := &countedFile{ReadSeeker: strings.NewReader(row.text)}
		if _, err := c.rules.parse(c.File(), file, nil); !strings.Contains(fmt.Sprint(err), row.want) || file.read > 1<<19 {
			t.Errorf("%.30s: after %d bytes: %v", row.text, file.read, err)
		}
	}
}
