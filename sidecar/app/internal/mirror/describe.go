package mirror

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/internal/wire/bodydiff"
	"outrider/sidecar/proxy"
)

// describe says what became of a copy to the named mirror. It quotes no value from a body.
func describe(c *proxy.Copied, mirror string) string {
	status, mirrored := cmp.Or(c.GRPC, strconv.Itoa(c.Status)), cmp.Or(c.MirroredGRPC, strconv.Itoa(c.Mirrored))
	switch c.Result {
	case proxy.SameStatus:
		if mirrored != status { // one of two gRPC calls was cancelled
			return "had not failed either when the call or its copy was cancelled"
		}
		return "responded " + mirrored + describeBody(c, mirror)
	case proxy.DifferentStatus:
		return "responded " + mirrored + ", not " + status
	case proxy.NoMirror:
		return "did not respond: " + cause.Of(c.Err, 0)
	case proxy.CopyDropped:
		return "got no copy, because it cannot keep up with the traffic or memory is low"
	case proxy.Unanswered:
		return "got no copy, because the request itself got no response"
	case proxy.NotCopied:
	}
	return "got no copy, because the body was longer than script.body or incomplete, the request asked for an upgrade, or every backend had already received the request"
}

// describeBody continues a sentence about an equal status.
func describeBody(c *proxy.Copied, mirror string) string {
	switch {
	case c.StatusOnly:
		return " as well; only the status is compared"
	case c.NotCompared != nil:
		return " as well; the bodies were not compared, because " + c.NotCompared.Error()
	case len(c.Differences) == 0:
		return " with the same body"
	}
	const listed = 3
	var all []string
	for _, d := range c.Differences[:min(len(c.Differences), listed)] {
		all = append(all, cmp.Or(d.Field, "the body")+": "+describeTypes(&d, mirror))
	}
	if len(c.Differences) > listed {
		all = append(all, "and more")
	}
	return " with another body: " + strings.Join(all, "; ")
}

// describeTypes says how a field differs, such as "a text, but a number in next".
func describeTypes(d *bodydiff.Difference, mirror string) string {
	switch {
	case d.Left != d.Right:
		return fmt.Sprintf("%s, but %s in %s", d.Left, d.Right, mirror)
	case d.Left == bodydiff.List:
		return "another length in " + mirror
	case d.Left == bodydiff.Bytes:
		return "other bytes in " + mirror
	}
	return "another value in " + mirror
}
