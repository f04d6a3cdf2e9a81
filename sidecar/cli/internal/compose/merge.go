package compose

import (
	"slices"
	"strings"
)

// merge applies a later definition to an earlier one, by the chapter "Merge and override" of the
// Compose Specification: mappings are merged, lists are joined, and commands and scalars are replaced.
func merge(base, over mapping) mapping {
	for _, e := range over {
		if e.tag == "!reset" {
			base = base.without(e.key)
			continue
		}
		if e.tag != "!override" && !slices.Contains([]string{"command", "entrypoint", "test"}, e.key) {
			e.value = mergeValues(base.get(e.key), e.value)
		}
		e.tag = ""
		base = base.put(e)
	}
	return base
}

func mergeValues(base, over any) any {
	switch over := over.(type) {
	case nil:
		return base
	case mapping:
		before, _ := base.(mapping)
		return merge(append(mapping{}, before...), over)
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
func normalize(keys mapping) mapping {
	keys = slices.Clone(keys)
	for i, e := range keys {
		switch e.key {
		case "environment", "sysctls", "networks", "depends_on":
			keys[i].value = listAsMapping(e.value)
		case "dns", "dns_search":
			if text, ok := e.value.(string); ok {
				keys[i].value = []any{text}
			}
		case "extra_hosts":
			keys[i].value = hostsAsList(e.value)
		}
	}
	return keys
}

// listAsMapping converts a list of NAME or NAME=value. It returns other values unchanged.
func listAsMapping(value any) any {
	list, ok := value.([]any)
	if !ok {
		return value
	}
	converted := mapping{}
	for _, item := range list {
		name, text, hasValue := strings.Cut(textOf(item), "=")
		e := entry{key: name}
		if hasValue {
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
