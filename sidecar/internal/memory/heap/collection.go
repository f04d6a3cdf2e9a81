package heap

import "runtime"

// NextCollection returns a channel that is closed after the next garbage collection.
func NextCollection() <-chan struct{} {
	done := make(chan struct{})
	afterCollection(func() { close(done) })
	return done
}

func afterCollection(f func()) {
	runtime.AddCleanup(new(*byte), func(f func()) { f() }, f) // small objects without pointers share a slot
}
