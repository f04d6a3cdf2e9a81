package acme

import (
	"context"
	"path"
	"strings"
	"time"

	"github.com/caddyserver/certmagic"
	protocol "github.com/mholt/acmez/v3/acme"
)

// anonymous is certmagic's name for the account without an email address.
const anonymous = "default"

// storedAccount returns the name of the newest account at an authority that has both of its files, or
// else anonymous.
func storedAccount(ctx context.Context, files certmagic.Storage, authority string) string {
	newest, created := anonymous, time.Time{}
	folders, _ := files.List(ctx, path.Join("acme", certmagic.StorageKeys.Safe(authority), "users"), false) // loading the account reports errors
	for _, folder := range folders {
		user, _, _ := strings.Cut(path.Base(folder), "@")
		key, err := files.Stat(ctx, path.Join(folder, user+".key"))
		if err == nil && key.Modified.After(created) && files.Exists(ctx, path.Join(folder, user+".json")) {
			newest, created = path.Base(folder), key.Modified
		}
	}
	return newest
}

// withoutContact keeps the name of an account from being registered as its email address.
func withoutContact(_ context.Context, _ *certmagic.ACMEIssuer, account protocol.Account) (protocol.Account, error) {
	account.Contact = nil
	return account, nil
}
