package compose

import (
	"strings"
	"testing"
)

func TestALongCommentIsWrapped(t *testing.T) {
	t.Parallel()
	words := strings.Repeat(" word", 21)
	if got, want := commentList([]string{words + " last", "short"}), "# -"+words+"\n#   last\n# - short\n"; got != want {
		t.Errorf("got\n%s", got)
	}
}
