package hpack

// Huffman codes are canonical: those of one length follow each other. A table finds codes of up
// to fastBits bits at once.
const fastBits = 10

const maxCodeLength = 30

// huffman is the decoding table. The codes of each length begin at first, and there are count of
// them; their bytes are symbols[at:].
type huffman struct {
	fast    [1 << fastBits]uint16 // length<<8 | byte, by the next bits of the input; 0: a longer code
	first   [maxCodeLength + 1]uint32
	count   [maxCodeLength + 1]uint32
	at      [maxCodeLength + 1]int
	symbols []byte
}

//nolint:gochecknoglobals // immutable
var decoding = newHuffman()

func newHuffman() *huffman {
	h := new(huffman)
	for length := 1; length <= maxCodeLength; length++ {
		h.at[length] = len(h.symbols)
		h.addLength(length)
	}
	return h
}

// addLength adds the codes of one length.
func (h *huffman) addLength(length int) {
	first := ^uint32(0)
	for b := range codes {
		if int(codeLengths[b]) == length {
			first = min(first, codes[b])
			h.count[length]++
		}
	}
	h.first[length] = first
	sorted := make([]byte, h.count[length])
	for b, code := range codes {
		if int(codeLengths[b]) == length {
			sorted[code-first] = byte(b)
		}
	}
	h.symbols = append(h.symbols, sorted...)
	for i, b := range sorted {
		for rest := 0; length <= fastBits && rest < 1<<(fastBits-length); rest++ {
			h.fast[(int(first)+i)<<(fastBits-length)|rest] = uint16(length)<<8 | uint16(b)
		}
	}
}

// appendHuffman appends the decoded bytes of src. It reports false if the code is invalid or the
// padding wrong.
func appendHuffman(dst, src []byte) ([]byte, bool) {
	var bits uint64 // the next ones, from the most significant
	have := uint(0)
	for {
		for have <= 56 && len(src) > 0 {
			bits |= uint64(src[0]) << (56 - have)
			src, have = src[1:], have+8
		}
		next := decoding.fast[bits>>(64-fastBits)]
		length, b := uint(next>>8), byte(next)
		if next == 0 {
			length, b = decoding.long(bits)
		}
		if length > have {
			return dst, have < 8 && (have == 0 || ^bits>>(64-have) == 0) // padding: fewer than 8 ones
		}
		dst = append(dst, b)
		bits, have = bits<<length, have-length
	}
}

// long decodes a code that is longer than fastBits. Its length is beyond any input if the code
// is invalid.
func (h *huffman) long(bits uint64) (length uint, b byte) {
	for length = fastBits + 1; length <= maxCodeLength; length++ {
		if i := uint32(bits>>(64-length)) - h.first[length]; i < h.count[length] {
			return length, h.symbols[h.at[length]+int(i)]
		}
	}
	return 65, 0
}
