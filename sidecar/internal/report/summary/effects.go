package summary

// Effects mark a request to which more happened than its way to a backend. Few requests have any.
type Effects uint8

// The effects.
const (
	Limited  Effects = 1 << iota // refused, because there were more requests than a limit of the router allows
	Injected                     // a failure for a test
	Mirrored                     // another cluster gets a copy
	Replayed                     // a cassette answered in place of a backend
)
