package folder

import (
	"encoding/binary"
	"hash/fnv"
	"strconv"
	"strings"
	"time"

	"outrider/sidecar/internal/coding"
)

const (
	// minDownload is the size from which clients are likely to fetch a file of any type in parts.
	minDownload = 1 << 20

	// firstRealTime is the start of 2001, in Unix time. Reproducible builds give the files of every
	// release the same earlier date.
	firstRealTime = 978307200
)

// sharesValidators reports whether the ETag and Last-Modified of the file depend only on what a copy
// preserves. A client that fetches it in parts can then get them from different replicas. For other
// files it matters more that no change goes unnoticed.
func (f *file) sharesValidators() bool {
	isMedia := strings.HasPrefix(f.contentType, "audio/") || strings.HasPrefix(f.contentType, "video/")
	return f.modified >= firstRealTime && (isMedia || f.size >= minDownload && !coding.Compressible(f.contentType))
}

func (f *file) lastModified() time.Time {
	if f.sharesValidators() {
		return time.Unix(f.modified, 0).UTC()
	}
	return time.Unix(0, f.changed).UTC()
}

// appendTag appends the entity tag. The name or the inode tells files apart that were written in the same
// tick of the clock, and that a script serves at one URL.
func (f *file) appendTag(dst []byte) []byte {
	hash, inode, when := fnv.New64a(), f.inode, f.changed
	if f.sharesValidators() {
		_, _ = hash.Write([]byte(f.name))
		inode, when = 0, f.modified
	}
	var identity [24]byte
	binary.BigEndian.PutUint64(identity[:], inode)
	binary.BigEndian.PutUint64(identity[8:], uint64(f.size))
	binary.BigEndian.PutUint64(identity[16:], uint64(when))
	_, _ = hash.Write(identity[:])
	return append(strconv.AppendUint(append(dst, '"'), hash.Sum64(), 16), '"')
}
