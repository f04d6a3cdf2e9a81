package compose

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// copyList holds a hash of each of the [copies] in an override file, as init wrote it. That tells a setting that the
// project has dropped from one that the user has added to the file. It is nil if the file has no list.
type copyList []string

// copyListLine precedes the list in the file.
const copyListLine = "\n# outrider init --check tells its copies from your additions by this list: "

// withCopyList appends the list to the text of an override file.
func withCopyList(text string) []byte {
	var list copyList
	services := firstDocument([]byte(text)).section("services")
	for _, service := range services.keys() {
		for setting := range copies(services.section(service)) {
			list = append(list, copyHash(service, setting))
		}
	}
	slices.Sort(list)
	return fmt.Appendf(nil, "%s%s%v\n", text, copyListLine, list)
}

func readCopyList(text []byte) copyList {
	_, rest, _ := strings.Cut(string(text), copyListLine+"[")
	list, _, found := strings.Cut(rest, "]")
	if !found {
		return nil
	}
	return strings.Split(list, " ")
}

// has reports whether init has written a setting of a service. Without a list, it guesses.
func (list copyList) has(service, setting string) bool {
	if list == nil {
		return !usualAddition.MatchString(setting) || copiedVariable.MatchString(setting)
	}
	return slices.Contains(list, copyHash(service, setting))
}

var (
	// usualAddition matches variables, and ports that lead to the sidecar's own listeners, which no app can have.
	usualAddition  = regexp.MustCompile(`^environment\.|^ports: .*\b61(88|89|90|91)(/\w+| \})?$`)
	copiedVariable = regexp.MustCompile(`^environment\.(OUTRIDER_APP__(COMMAND|READY|STOP_SIGNAL)|(?i:(https?|no)_proxy)):`)
)

// copyHash is stored, so the text of a setting must not change.
func copyHash(service, setting string) string {
	sum := sha256.Sum256([]byte(service + " " + setting))
	return fmt.Sprintf("%x", sum[:3])
}
