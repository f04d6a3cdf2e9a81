package redirect

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTheErrorForAMissingModuleSaysHowToLoadIt(t *testing.T) {
	if err := explain(unix.ENOENT); !errors.Is(err, unix.ENOENT) || !strings.Contains(err.Error(), "modprobe nft_redir") {
		t.Error(err)
	}
}
