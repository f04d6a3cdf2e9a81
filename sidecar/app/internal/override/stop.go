package override

// Stop ends all overrides, so that the log names those that have matched nothing.
func (s *Set) Stop() { s.end("the sidecar has stopped", func(*override) bool { return true }) }
