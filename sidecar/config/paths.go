package config

// pathList reads paths or other texts as a list, or as text separated by commas.
type pathList struct{ list[string] }

func paths(into *[]string, want string) value {
	return pathList{list[string]{into: into, kind: "path, or list of paths", item: func(s *string) value {
		return text(s, "path", want, "", checkNotEmpty)
	}}}
}

// texts is like paths, for values that name no files.
func texts(into *[]string, want string) pathList {
	return pathList{list[string]{into: into, kind: "string, or list of strings", item: func(s *string) value {
		return text(s, "text", want, "", checkRequired)
	}}}
}

func (p pathList) read(r *reader, path string, n *node) {
	if n.kind == kindScalar {
		n = untypedScalar(n.text, n.at)
	}
	p.list.read(r, path, n)
	if n.kind == kindList && len(n.items) == 0 {
		*p.into = []string{} // [] turns a default off
	}
}

func (p pathList) schema() schema {
	return schema{"anyOf": []schema{{"type": "string"}, {"type": "array", "items": schema{"type": "string"}}}}
}
