package rollout

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"outrider/scripting"
	"outrider/scripting/bundle"
	"outrider/scripting/cases"
	"outrider/sidecar/watch"
)

// Files are the files of a script as they were last read: the script itself, its imports, data and
// tests. The zero value has none. They are for one goroutine at a time.
type Files struct {
	script   string
	names    []string
	contents watch.Contents
	seen     watch.Digest // from before the read, so that a change during it is noticed
}

// FilesOf reads the files of a script, in order to notice when they change.
func FilesOf(s Settings) (f Files) {
	_, _ = f.read(s) // the files are known after an error too
	return f
}

// Look is a [watch.Source].
func (f *Files) Look() (watch.Snapshot, []string) {
	if f.script == "" {
		return watch.Snapshot{}, nil
	}
	now := f.contents.DigestDirs(f.names)
	_, err := os.Stat(f.script)
	return watch.Snapshot{Digest: now, Changed: now != f.seen, Missing: errors.Is(err, fs.ErrNotExist)}, f.names
}

// read returns the content of the files. It reads them again if they change meanwhile, since the
// result could mix two saves.
func (f *Files) read(s Settings) (from snapshot, err error) {
	f.script = s.File
	for range 3 {
		before := f.names
		f.seen = f.contents.DigestDirs(before)
		from, f.names, err = read(s, nil)
		if slices.Equal(f.names, before) && f.contents.DigestDirs(before) == f.seen {
			break
		}
	}
	return from, err
}

// readFiles returns the content of the files, and notes which version that is. The caller holds changing.
func (v *Versions) readFiles(s Settings) (snapshot, error) {
	from, err := v.files.read(s)
	if v.inFiles = from.identity(); err != nil {
		v.inFiles = identity{}
	}
	return from, err
}

// read returns the content of the files and their names, these also after an error. text takes the
// place of the script's own file, unless it is nil.
func read(s Settings, text []byte) (from snapshot, files []string, err error) {
	if s.File == "" {
		return noScript(), nil, nil
	}
	b, err := bundle.Build(s.File, bundle.Options{Imports: s.Imports, Text: text})
	files = append(b.Files, s.files()...)
	if err != nil {
		if _, ofScript := errors.AsType[*scripting.LoadError](err); !ofScript {
			err = fmt.Errorf("script.file: %w", err)
		}
		return from, files, err
	}
	from = snapshot{Name: b.Source.Name, Code: b.Source.Code, Map: b.Source.Map}
	if s.Data != "" {
		if from.Data, err = watch.ReadFile(s.Data, scripting.MaxData); err != nil {
			return from, files, fmt.Errorf("script.data: %w", err)
		}
	}
	for _, file := range s.Tests {
		text, err := watch.ReadFile(file, cases.MaxTable)
		if err != nil {
			return from, files, fmt.Errorf("script.tests: %w", err)
		}
		from.Tests = append(from.Tests, text)
	}
	return from, files, nil
}

// files returns the files named in the settings, except the script.
func (s Settings) files() []string {
	files := slices.Clone(s.Tests)
	if s.Tests == nil {
		files = cases.FindTests(s.File)
	}
	if s.Data != "" {
		files = append(files, s.Data)
	}
	return files
}

// Subject returns the script in the files for tests and explanations outside a sidecar, with
// the settings and the version name that it would have in production.
func Subject(s Settings) (cases.Subject, error) {
	from, files, err := read(s, nil)
	subject := from.subject(s)
	subject.Files = files
	return subject, err
}
