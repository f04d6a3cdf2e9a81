package textfile_test

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"outrider/scripting/support/textfile"
)

func TestEachEncodingWithAMarkGivesTheSameText(t *testing.T) {
	for _, saved := range []encoding.Encoding{
		unicode.UTF8, unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		for _, want := range []string{"", "a", "a\r\n\uFEFFb", strings.Repeat("é€😀", 5000)} {
			content, _ := saved.NewEncoder().Bytes([]byte(want))
			if got, err := textfile.Decode(content); string(got) != want || err != nil {
				t.Errorf("%v: %.20q becomes %.20q, %v", saved, want, got, err)
			}
		}
	}
}

func TestBytesThatAreNotUTF16AreKept(t *testing.T) {
	for _, want := range []string{"caf\xe9", "\xff", "\xef\xbb", "\x30\x82\x00\xff", "a\x00b\x00", "\uFFFD\x00"} {
		for _, mark := range []string{"", "\uFEFF"} {
			if got, err := textfile.Decode([]byte(mark + want)); string(got) != want || err != nil {
				t.Errorf("%q becomes %q, %v", mark+want, got, err)
			}
		}
	}
}

func TestInvalidUTF16IsReportedWithItsLine(t *testing.T) {
	for name, row := range map[string]struct{ content, want string }{
		"half a unit": {"\xff\xfea\x00\n\x00b", "line 2 "},
		"half a pair": {"\xfe\xff\xd8\x3d\x00a", "line 1 "},
		"UTF-32":      {"\xff\xfe\x00\x00a\x00\x00\x00", "line 1 "},
	} {
		if _, err := textfile.Decode([]byte(row.content)); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestJoinedKeysLoseEachMark(t *testing.T) {
	for _, content := range []string{"\uFEFFa\n\uFEFFb", "\xff\xfea\x00\n\x00\xff\xfeb\x00"} {
		if got := textfile.DecodeKeys([]byte(content)); string(got) != "a\nb" {
			t.Errorf("%q becomes %q", content, got)
		}
	}
}

func TestUTF8IsNotCopied(t *testing.T) {
	for _, content := range [][]byte{[]byte("{}"), []byte("\uFEFF{}")} {
		if text, _ := textfile.Decode(content); &text[1] != &content[len(content)-1] {
			t.Errorf("%q was copied", content)
		}
	}
}
