package cli

import (
	"context"
	"os"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/app"
	"outrider/sidecar/watch"
)

// pollInterval is the time between two reads of the configuration's files, which happen
// even if the system reports no change.
const pollInterval = 2 * time.Second

// followFiles reloads the sidecar when a file changes that its configuration was read
// from: the file itself, certificates, tokens, secrets. The script's own files are watched
// by the rollout. The app logs why a reload failed.
func followFiles(ctx context.Context, from *source, a *app.App, log logrus.FieldLogger) {
	w, err := watch.New()
	if err != nil {
		log.WithError(err).Warn("file system notifications are unavailable; configuration changes may take up to two seconds to be noticed")
	}
	defer w.Close()
	var contents watch.Contents
	look := func() watch.Snapshot {
		read := from.lastRead()
		files := read.Files()
		w.Follow(files)
		now := contents.Digest(files)
		return watch.Snapshot{Digest: now, Changed: now != read.Digest(), Missing: anyMissing(files, read)}
	}
	for w.WaitForChange(ctx, pollInterval, look) {
		_ = a.Refresh(ctx)
	}
}

// anyMissing reports whether a file is missing that existed at the last load.
func anyMissing(files []string, read *watch.Reads) bool {
	for _, file := range files {
		if _, err := os.Stat(file); err != nil && read.Readable(file) {
			return true
		}
	}
	return false
}
