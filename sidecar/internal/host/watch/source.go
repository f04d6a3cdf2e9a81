package watch

import (
	"context"
	"crypto/sha256"
	"time"
)

// A Source compares a set of files with what was last read from them, and returns their names.
type Source func() (now Snapshot, files []string)

// Run calls apply whenever a source has changed and all of them have settled, until ctx is done.
// Files that are saved together thus cause one call. apply must read the changed sources again.
func (w *Watch) Run(ctx context.Context, apply func(), sources ...Source) {
	var d Debouncer
	for {
		now, files := Join(sources...)
		w.Follow(files)
		d.Poll = PollInterval(len(files))
		if d.Settled(now, time.Now()) && ctx.Err() == nil {
			apply()
			continue // there may be other files to follow now
		}
		if !w.Wait(ctx, nil, d.Next(time.Now())) {
			return
		}
	}
}

// Join looks at several sources as if they were one.
func Join(sources ...Source) (all Snapshot, files []string) {
	for _, source := range sources {
		one, its := source()
		all = Snapshot{
			Digest:  sha256.Sum256(append(all.Digest[:], one.Digest[:]...)),
			Changed: all.Changed || one.Changed,
			Missing: all.Missing || one.Missing,
		}
		files = append(files, its...)
	}
	return all, files
}

// PollInterval returns the time between two checks of a number of files without events: about 1,000
// files are checked in a second. It is whole seconds, so that the check shares its wake-up with other jobs.
func PollInterval(files int) time.Duration {
	return time.Second + (time.Duration(files) * time.Millisecond).Round(time.Second)
}
