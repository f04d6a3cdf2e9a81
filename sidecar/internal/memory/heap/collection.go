package heap

import "runtime"

// NextCollection returns a channel that is closed after the next garbage collection.
func NextCollection() <-chan struct{} {
	done := make(chan struct{})
	runtime.AddCleanup(new(*byte), func(c chan struct{}) { close(c) }, done) // small objects without pointers share a slot
	return done
}
