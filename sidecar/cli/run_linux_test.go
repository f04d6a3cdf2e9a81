package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"
)

func TestAStateDirThatTheUserCannotWriteGetsAdvice(t *testing.T) {
	writable := t.TempDir()
	closed := filepath.Join(writable, "closed")
	if err := os.Mkdir(closed, 0o500); err != nil {
		t.Fatal(err)
	}
	log, logged := test.NewNullLogger()
	err := withoutCapabilities(func() error {
		for _, dir := range []string{"", writable, closed} {
			warnOfForeignStateDir(dir, log)
		}
		return nil
	})
	if all := logged.AllEntries(); err != nil || len(all) != 1 || !strings.Contains(all[0].Message, fmt.Sprintf("chown -R %d", os.Getuid())) {
		t.Errorf("%v: %v", all, err)
	}
}
