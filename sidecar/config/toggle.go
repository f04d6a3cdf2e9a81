package config

// toggle reads true, false or a section, as a cluster's tls and php are written. false leaves nil.
type toggle[T any] struct {
	into **T
	keys func(*T) section
}

func (e toggle[T]) read(r *reader, path string, n *node) {
	*e.into = nil
	if n.kind == kindScalar {
		var on bool
		if boolValue(&on).read(r, path, n); !on {
			return
		}
		n = &node{kind: kindMapping, at: n.at}
	}
	*e.into = new(T)
	e.section().read(r, path, n)
}

func (e toggle[T]) section() section {
	if *e.into == nil {
		return e.keys(new(T))
	}
	return e.keys(*e.into)
}

func (e toggle[T]) schema() schema {
	return schema{"anyOf": []schema{{"type": "boolean"}, e.section().schema(), variable()}}
}

func (e toggle[T]) child(segment string, written *node) (key, bool) {
	return e.section().child(segment, written)
}

func (e toggle[T]) names(written *node) []string { return e.section().names(written) }
