package yamltext

import "bytes"

// Memory returns the bytes that reading a document takes at its peak. They depend on the number of its keys, items and
// comments, and hardly on their length.
func Memory(content []byte) (need int64) {
	const entryMemory, byteMemory = 1000, 8
	for _, sign := range []string{": ", ":\n", ":\r", "- ", ",", "#"} {
		need += int64(bytes.Count(content, []byte(sign))) * entryMemory
	}
	return need + int64(len(content))*byteMemory
}
