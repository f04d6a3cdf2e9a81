package record

import (
	"slices"

	"outrider/scripting"
)

// Mask returns a function for [scripting.Options.Mask], for a script with these secrets.
func (s Secrets) Mask() func(*scripting.Inputs, scripting.Decision) scripting.Decision {
	key, secrets := newHashKey(), slices.Clip(s)
	return func(n *scripting.Inputs, d scripting.Decision) scripting.Decision {
		m := Masker{key: key}
		m.inputs(n)
		m.secrets, m.byForm = append(secrets, m.secrets...), true
		d.Err = m.Err(d.Err)
		m.rules(&d)
		return d
	}
}

// MaskText returns a function like [Masker.Text] that remembers nothing, and is safe for concurrent use.
func (s Secrets) MaskText() func(string) string {
	key := newHashKey()
	return func(text string) string { return key.masker(s).Text(text) }
}

// MaskValues returns a function that replaces these secrets, and nothing else that looks like one.
func (s Secrets) MaskValues() func(string) string {
	key := newHashKey()
	return func(text string) string { return key.masker(s).known(text) }
}

// rules sets MaskedRule in a decision and its reactions, and reports whether any needed it.
func (m *Masker) rules(d *scripting.Decision) bool {
	if masked := m.repeated("", d.Rule); masked != d.Rule {
		d.MaskedRule = masked
	}
	changed := d.MaskedRule != ""
	var next scripting.Decision // inside the loop, it would be allocated
	for i := range d.On {
		if next = d.On[i].Decision; m.rules(&next) {
			d.On, changed = slices.Clone(d.On), true // a record shares it
			d.On[i].Decision = next
		}
	}
	return changed
}

// Err returns an error whose message has no credentials; nil for nil.
func (m *Masker) Err(err error) error {
	if err == nil {
		return nil
	}
	if text := m.Text(err.Error()); text != err.Error() {
		return &maskedError{text, err}
	}
	return err
}

type maskedError struct {
	text  string
	cause error
}

func (e *maskedError) Error() string { return e.text }
func (e *maskedError) Unwrap() error { return e.cause }
