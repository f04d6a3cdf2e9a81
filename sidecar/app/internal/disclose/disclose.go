// Package disclose makes the text of an error for a reader of the admin API. Errors and warnings quote the
// configuration, scripts, their data and tests in many ways, and any of those may hold a secret. So a reader without
// the token gets only their positions.
package disclose

import (
	"regexp"
	"slices"
	"strings"

	"outrider/sidecar/admin"
)

// withheld takes the place of a message.
const withheld = "the message needs the admin token"

// maxPlaces limits the text, because a file in another format has an error on each line.
const maxPlaces = 5

// Error returns the text of an error; "" for nil.
func Error(to admin.Reader, err error) string {
	switch {
	case err == nil:
		return ""
	case to == admin.Operator:
		return err.Error()
	}
	places := slices.Compact(placesOf(err))
	return at(strings.Join(places[:min(len(places), maxPlaces)], ", "))
}

// A placed error knows its positions: file:line:column, or the name of a file, a variable or a flag.
type placed interface{ Places() []string }

// placesOf returns the positions of all errors in a tree.
func placesOf(err error) (all []string) {
	switch err := err.(type) { //nolint:errorlint // it visits each error of the tree
	case placed:
		return err.Places()
	case interface{ Unwrap() error }:
		return placesOf(err.Unwrap())
	case interface{ Unwrap() []error }:
		for _, one := range err.Unwrap() {
			all = append(all, placesOf(one)...)
		}
	}
	return all
}

var leadingPlace = regexp.MustCompile(`^[^\s:]+:\d+:\d+`)

// Message is Error for what a script keeps only as text: a warning, or the error of a call. Those begin with their
// position if they have one.
func Message(to admin.Reader, text string) string {
	if text == "" || to == admin.Operator {
		return text
	}
	return at(leadingPlace.FindString(text))
}

// Messages applies Message to a list.
func Messages(to admin.Reader, texts []string) (all []string) {
	for _, text := range texts {
		all = append(all, Message(to, text))
	}
	return all
}

func at(place string) string {
	if place == "" {
		return withheld
	}
	return place + ": " + withheld
}
