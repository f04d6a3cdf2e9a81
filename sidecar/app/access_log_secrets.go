package app

import (
	"slices"
	"strings"
	"unsafe"

	"outrider/scripting/record"
	"outrider/sidecar/config"
	"outrider/sidecar/internal/report/trace"
)

// shortestKey is the length from which a part of a secret is hidden although it has no digit. The names in
// checkout:KEY,payments:KEY must not hide the paths /checkout and /payments.
const shortestKey = 16

// hideSecrets returns telemetry.AccessOptions.Hide. It hides credentials in the query, and the script's secrets in both
// the path and the query.
func hideSecrets(s *config.Script) func(path, query []byte) ([]byte, []byte) {
	values := make(map[string]string)
	for _, name := range s.Secrets {
		values[name] = s.EnvValues[name]
	}
	secrets := slices.DeleteFunc(record.NewSecrets(values, s.Secrets), func(part string) bool {
		isWhole := slices.ContainsFunc(s.Secrets, func(name string) bool { return strings.TrimSpace(values[name]) == part })
		return len(part) < shortestKey && !strings.ContainsAny(part, "0123456789") && !isWhole
	})
	mask := secrets.MaskValues()
	maskQuery := func(query string) string { return mask(trace.RedactQuery(query)) }
	return func(path, query []byte) ([]byte, []byte) { return edited(path, mask), edited(query, maskQuery) }
}

// edited returns the result of edit, and allocates only if that differs from text. edit must not keep its argument.
func edited(text []byte, edit func(string) string) []byte {
	view := unsafe.String(unsafe.SliceData(text), len(text))
	if result := edit(view); result != view {
		return []byte(result)
	}
	return text
}
