package http1

import "iter"

// Deviations is a set of differences from the grammar that were accepted in a response.
type Deviations uint16

// The order of the first deviations is that of deviationErrors.
const (
	lineEnds Deviations = 1 << iota
	strayCR
	folds
	fieldNames
	fieldValues
	statusLine
	statusCode
	lengthList
	lengthsDiffer
	lengthAndChunked
	codings
	chunkedInHTTP10
	chunkLines
	framingFields // a framing field was repaired; another deviation says how

	// Empty lines before the status line may be the end of another message.
	emptyLines = statusLine | framingFields
)

// framingDeviations are those after which another parser could find another end of the
// message.
const framingDeviations = lineEnds | strayCR | lengthList | lengthsDiffer | lengthAndChunked | codings | chunkedInHTTP10 | chunkLines | framingFields

//nolint:gochecknoglobals // an immutable table
var deviationErrors = [...]*Error{
	ErrBareLF, ErrBareCR, ErrFold, ErrFieldName, ErrFieldValue, ErrStatusLine, ErrStatusCode, ErrLength, ErrLengthDiffer,
	ErrLengthAndTE, ErrTE, ErrTEVersion, ErrChunkLine,
}

// All returns an explanation for each deviation.
func (d Deviations) All() iter.Seq[*Error] {
	return func(yield func(*Error) bool) {
		for i, err := range deviationErrors {
			if d&(1<<i) != 0 && !yield(err) {
				return
			}
		}
	}
}

// FramingInDoubt reports whether another parser could find another end of the message, so
// that nothing after it on the same connection can be trusted.
func (d Deviations) FramingInDoubt() bool { return d&framingDeviations != 0 }
