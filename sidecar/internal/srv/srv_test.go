package srv

import (
	"context"
	"errors"
	"net"
	"testing"
)

type answer struct {
	targets []*net.SRV
	err     error
}

func (a answer) LookupSRV(context.Context, string, string, string) (string, []*net.SRV, error) {
	return "", a.targets, a.err
}

func TestOnlyAnErrorBesideTargetsMeansThatSomeAreInvalid(t *testing.T) {
	valid, failure := []*net.SRV{{Target: "a.test."}}, errors.New("failure")
	for _, row := range []struct {
		answer
		want error
	}{
		{answer{valid, nil}, nil},
		{answer{valid, failure}, ErrInvalidTarget},
		{answer{nil, failure}, failure},
	} {
		if got, err := Targets(t.Context(), row.answer, "orders.test"); len(got) != len(row.targets) || !errors.Is(err, row.want) {
			t.Errorf("%v gives %v and %v, want %v", row.answer, got, err, row.want)
		}
	}
}
