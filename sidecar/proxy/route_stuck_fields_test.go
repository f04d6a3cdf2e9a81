package proxy

import (
	"reflect"
	"slices"
	"testing"
)

func TestNoFieldOfARequestIsForgottenWhenItsRouteIsStuck(t *testing.T) {
	handled := []string{"requestState", "routerCall", "memo", "dropsDot"}
	for field := range reflect.TypeFor[Request]().Fields() {
		if !slices.Contains(handled, field.Name) {
			t.Errorf("copyFrom would lose Request.%s; move it into requestState, or into routerCall if it ends with the call", field.Name)
		}
	}
}
