package input

import (
	"net/http"
	"strings"
)

// StandardMethod returns a method of RFC 9110 or RFC 5789 in upper case, since some backends read `post` as
// POST. It returns any other method as it is, and false.
func StandardMethod(method string) (string, bool) {
	for _, standard := range [...]string{
		http.MethodGet, http.MethodPost, http.MethodHead, http.MethodPut, http.MethodPatch,
		http.MethodDelete, http.MethodOptions, http.MethodTrace, http.MethodConnect,
	} {
		if strings.EqualFold(method, standard) {
			return standard, true
		}
	}
	return method, false
}
