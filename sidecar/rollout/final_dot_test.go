package rollout

import (
	"testing"
	"time"

	"outrider/scripting"
	"outrider/scripting/cases"
)

type dottedRequest struct {
	*cases.Request
	Bodiless
	dropped bool
}

func (r *dottedRequest) DropFinalDot() { r.dropped = true }

func TestACopyDropsTheFinalDotOnlyOfARequestThatItDecides(t *testing.T) {
	t.Parallel()
	request, err := cases.NewRequest(cases.RequestSpec{Line: "GET http://shop./"})
	if err != nil {
		t.Fatal(err)
	}
	readHost := func(r scripting.Request) scripting.Decision {
		r.(scripting.LiveRequest).DropFinalDot()
		return scripting.Decision{}
	}
	r := &dottedRequest{Request: request}
	if decideAside(readHost, time.Hour, copyRequest(r), nil); r.dropped {
		t.Error("a version that only watches has changed the request")
	}
	if decideAside(readHost, time.Hour, copyRequest(r), r); !r.dropped {
		t.Error("the backend would get another host than the version has checked")
	}
}
