package builtin

// checkOctal refuses a text that holds a very long number such as 0o777. The engine takes quadratic time to convert
// that, in any operator and without a checkpoint. So the check is where long texts come from: a body, and replace
// and join, which may clean one up.
func (r *Realm) checkOctal(text string) {
	if len(text) > maxDigits {
		r.checkOctalIn(len(text), func(at int) uint16 { return uint16(text[at]) })
	}
}

func (r *Realm) checkOctalIn(length int, charAt func(int) uint16) {
	isDigit := func(at int) bool { return at >= 0 && at < length && charAt(at) >= '0' && charAt(at) <= '7' }
	for end := maxDigits; end < length; end += maxDigits { // a run that is too long has one of these positions
		start := end
		for isDigit(start - 1) {
			start--
		}
		for isDigit(end) {
			end++
		}
		if start >= 2 && charAt(start-2) == '0' && (charAt(start-1) == 'o' || charAt(start-1) == 'O') {
			r.checkSize(float64(end-start), maxDigits, "an octal number in a text")
		}
	}
}
