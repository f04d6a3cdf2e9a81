package compose

import (
	"slices"
	"strings"
)

// merge applies a later definition of a service to an earlier one, by the chapter "Merge and override" of the
// Compose Specification: mappings are merged, lists are joined, and scalars are replaced. path leads from the
// service to the two mappings.
func merge(base, over mapping, path ...string) mapping {
	for _, e := range over {
		if e.tag == "!reset" {
			base = base.without(e.key)
			continue
		}
		if path := append(slices.Clip(path), e.key); e.tag != "!override" && !isReplaced(path) {
			e.value = mergeValues(base.get(e.key), e.value, path...)
		}
		e.tag = ""
		base = base.put(e)
	}
	return base
}

// isReplaced reports whether a later value takes the place of an earlier one, even if it is a list or null.
func isReplaced(path []string) bool {
	switch path[0] {
	case "command", "entrypoint":
		return true
	case "environment":
		return len(path) == 2
	}
	return slices.Equal(path, []string{"healthcheck", "test"})
}

func mergeValues(base, over any, path ...string) any {
	switch over := over.(type) {
	case nil:
		return base
	case mapping:
		before, _ := base.(mapping)
		return merge(append(mapping{}, before...), over, path...)
	case []any:
		joined := append([]any{}, items(base)...)
		for _, item := range over {
			if !slices.ContainsFunc(joined, func(other any) bool { return block(other, "") == block(item, "") }) {
				joined = append(joined, item)
			}
		}
		return joined
	}
	return over
}

// normalize gives one form to the keys of a service that have several, so that they can be merged.
func (v Variables) normalize(keys mapping) mapping {
	keys = slices.Clone(keys)
	for i, e := range keys {
		switch e.key {
		case "environment", "sysctls", "networks", "depends_on":
			keys[i].value = v.listAsMapping(e.value)
		case "dns", "dns_search", "dns_opt", "tmpfs":
			if text, ok := e.value.(string); ok {
				keys[i].value = []any{text}
			}
		case "extra_hosts":
			keys[i].value = hostsAsList(e.value)
		}
	}
	return keys
}

// listAsMapping converts a list of NAME or NAME=value. It returns other values unchanged. Compose inserts variables
// into the items of a list, but never into keys, so the names get their values here.
func (v Variables) listAsMapping(value any) any {
	list, ok := value.([]any)
	if !ok {
		return value
	}
	converted := mapping{}
	for _, item := range list {
		written, text, hasValue := cutOutsideVariables(textOf(item), '=')
		name, start, hasInsertedValue := strings.Cut(v.resolve(written), "=")
		e := entry{key: name}
		if hasVariable(written) {
			e.writtenKey = written
		}
		switch {
		case hasInsertedValue && hasValue:
			e.value = inserted(escape(start) + "=" + text)
		case hasInsertedValue:
			e.value = inserted(escape(start))
		case hasValue:
			e.value = text
		}
		converted = converted.put(e)
	}
	return converted
}

func hostsAsList(value any) any {
	hosts, ok := value.(mapping)
	if !ok {
		return value
	}
	list := []any{}
	for _, host := range hosts {
		for _, address := range scalars(host.value) {
			list = append(list, host.key+":"+address)
		}
	}
	return list
}
