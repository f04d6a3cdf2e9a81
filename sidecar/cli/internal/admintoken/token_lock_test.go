package admintoken

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"outrider/integration/testkit/poll"
	"outrider/integration/testkit/program"
	"outrider/sidecar/admin"
	"outrider/sidecar/app"
	"outrider/sidecar/config"
	"outrider/sidecar/internal/source/folder"
)

const tokenAddress = "127.0.0.1:2"

func TestNoFolderSendsAPublishedToken(t *testing.T) {
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	defer publishFor(t, new(Source), tokenAddress).Withdraw()
	r, err := (&folder.Folder{Dir: ownTokenDir()}).Respond(&folder.Request{Method: "GET", Target: "/" + tokenFile("2"), Header: func(string) string { return "" }})
	if err != nil {
		t.Fatal(err)
	}
	if r.Close(); !r.NeedsAttention() {
		t.Errorf("the reason for a refusal is %v", r.Reason)
	}
}

func TestATokenFileExistsOnlyWhileItsListenerIsOpen(t *testing.T) {
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	token := publishFor(t, new(Source), tokenAddress)
	if all := PublishedAddresses(); !slices.Contains(all, tokenAddress) {
		t.Errorf("the addresses are %v", all)
	}
	token.Withdraw()
	if _, err := os.Stat(filepath.Join(ownTokenDir(), tokenFile("2"))); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file is not gone: %v", err)
	}
}

func TestTheFolderOfATokenIsLockedAgainstCleaners(t *testing.T) {
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	token := publishFor(t, new(Source), tokenAddress)
	if !program.IsLocked(t, ownTokenDir()) {
		t.Error("the folder is not locked")
	}
	token.Withdraw()
	poll.Until(t, "the lock is released", func() bool { return !program.IsLocked(t, ownTokenDir()) })
}

func TestThePortOfATokenFileWithoutALockIsNotListed(t *testing.T) {
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	if err := errors.Join(os.Mkdir(ownTokenDir(), 0o700), admin.WriteToken(filepath.Join(ownTokenDir(), tokenFile("2")), "left")); err != nil {
		t.Fatal(err)
	}
	if all := PublishedAddresses(); slices.Contains(all, tokenAddress) {
		t.Errorf("the addresses are %v", all)
	}
	expectPublished(t, "left") // a token without a lock may belong to a running sidecar
}

func TestASidecarLeavesTheTokenOfItsSuccessor(t *testing.T) {
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	first := publishFor(t, new(Source), tokenAddress)
	second := publishFor(t, new(Source), tokenAddress)
	first.Withdraw()
	expectPublished(t, second.Text)
}

func TestATokenFileStaysWhenItsListenerMovesToAnotherHost(t *testing.T) {
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	tokens := new(Source)
	before := publishFor(t, tokens, "[::1]:2")
	after := publishFor(t, tokens, tokenAddress)
	before.Withdraw()
	expectPublished(t, after.Text)
}

func publishFor(t *testing.T, tokens *Source, address string) app.Token {
	t.Helper()
	token, err := tokens.Load(config.Admin{Listen: address})
	if err != nil {
		t.Fatal(err)
	}
	if err := token.Publish(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(token.Withdraw)
	return token
}

func expectPublished(t *testing.T, want string) {
	t.Helper()
	if got, err := Published(tokenAddress); err != nil || got != want {
		t.Errorf("the token of the address is %q, want %q: %v", got, want, err)
	}
}
