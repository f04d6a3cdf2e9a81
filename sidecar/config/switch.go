package config

// switchedOn returns the section that n stands for, which is empty for on. It returns nil for off,
// and after a fault, whose message shows the example.
func switchedOn(r *reader, path string, n *node, example string) *node {
	if n.kind != kindScalar {
		return n
	}
	switch n.text {
	case "on", "true":
		return &node{kind: kindMapping, at: n.at}
	case "off", "false":
	default:
		r.faults.add(n.at, path, "%q is not on, off or a section; write %s", n.text, example)
	}
	return nil
}

func switchSchema(s section) schema {
	return schema{"anyOf": []schema{{"enum": []any{"on", "off", true, false}}, s.schema(), variable()}}
}
