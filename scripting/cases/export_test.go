package cases

import (
	"fmt"
	"reflect"
)

// ReadTable returns the cases of a table, and its [TableErrors].
func ReadTable(name string, content []byte) ([]Row, error) {
	t := readTable(name, content)
	return t.rows, t.err()
}

// Append takes the steps of [AppendRecorded] that write a case, and fails if it does not read back as written.
func Append(file string, row Row) error {
	text, after, err := addition(file, row)
	if err != nil {
		return err
	}
	read := after.rows[len(after.rows)-1]
	for _, r := range []*Row{&row, &read} {
		r.At, r.request, r.downAt, r.Now = Position{}, nil, nil, r.Now.UTC()
	}
	if !reflect.DeepEqual(row, read) {
		return fmt.Errorf("%+v reads back as %+v", row, read)
	}
	return appendText(file, text)
}
