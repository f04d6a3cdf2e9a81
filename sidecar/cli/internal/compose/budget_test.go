package compose

import (
	"fmt"
	"strings"
	"testing"
)

// levels repeats a format, whose arguments are the number of a level and that of the level before.
func levels(count int, format string) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, format, i+1, i)
	}
	return text.String()
}

func TestAProjectThatDoublesAtEachLevelIsRefused(t *testing.T) {
	long := strings.Repeat("x", 1<<20)
	files := map[string]string{"0.yaml": "x-long: " + long, ".env": "LONG=" + long}
	for i := range 7 {
		files[fmt.Sprint(i+1, ".yaml")] = fmt.Sprintf("include: [%d.yaml, %[1]d.yaml]", i)
	}
	inFolder(t, files)
	aliases := levels(7, "x-%d: &a%[1]d [*a%d, *a%[2]d]\n")
	for _, c := range []struct{ compose, at string }{
		{"include: [7.yaml]\n", "1.yaml:1: include: 0.yaml"},
		{"x-0: &a0 " + long + "\n" + aliases, "compose.yaml:1"},
		{"x-0: &a0 ${LONG}\n" + aliases, "compose.yaml:1"},
	} {
		_, err := load("compose.yaml", []byte(c.compose+"services: { shop: {} }"), Options{})
		if got := fmt.Sprint(err); !strings.Contains(got, c.at) || !strings.Contains(got, "the project expands to more than 64 MiB") {
			t.Errorf("%.30q: %v", c.compose, err)
		}
	}
}

func TestManyServicesMayExtendOneLargeFile(t *testing.T) {
	inFolder(t, map[string]string{"base.yaml": "services: { base: {} }\nx-long: " + strings.Repeat("x", 1<<20)})
	compose := "services:\n" + levels(100, "  s%d-%d: { extends: { file: base.yaml, service: base } }\n")
	if _, err := load("compose.yaml", []byte(compose), Options{}); err != nil {
		t.Error(err)
	}
}

func TestVariablesThatDoubleAtEachLevelAreRefused(t *testing.T) {
	inFolder(t, map[string]string{".env": "V0=x\n" + levels(24, "V%d=${V%d}${V%[2]d:-}\n")})
	const want = "the variables of the project in .env: its values expand to more than 1 MiB where ${V19} is inserted"
	if _, err := ReadVariables(nil, "."); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
