package config

import (
	"bytes"
	"encoding/json"
	"strconv"
)

// schema is a JSON Schema, or a part of one.
type schema map[string]any

// Schema returns the JSON Schema (draft 2020-12) of outrider.yaml, for editors and other tools.
// It covers the structure; references between keys and to files are checked only by [Load].
func Schema() []byte {
	s := root(new(Config)).schema()
	s["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	s["title"] = "outrider.yaml"
	s["description"] = "Configuration of the Outrider sidecar."
	s["$defs"] = schema{"variable": schema{
		"type": "string", "pattern": `\$\{`, "description": "A value from the environment: ${NAME} or ${NAME:-default}.",
	}}
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(s); err != nil {
		panic(err) // the table contains nothing that JSON cannot encode
	}
	return out.Bytes()
}

// schema returns the schema of the value, with title, description and default for editors.
func (k key) schema() schema {
	s := k.value.schema()
	s["title"] = k.name
	s["description"] = k.doc
	if k.def != "" {
		s["default"] = literal(k.def)
	}
	return s
}

// literal returns a default value as JSON encodes it.
func literal(def string) any {
	if n, err := strconv.Atoi(def); err == nil {
		return n
	}
	if b, err := strconv.ParseBool(def); err == nil {
		return b
	}
	return def
}

// variable returns the schema of a value from the environment.
func variable() schema { return schema{"$ref": "#/$defs/variable"} }

// orVariable returns a schema that also accepts a value from the environment. Plain text needs no
// change.
func orVariable(form schema) schema {
	if form["type"] == "string" && form["pattern"] == nil {
		return schema{"type": "string"}
	}
	return schema{"anyOf": []schema{form, variable()}}
}

// require returns the schema of a section with required keys.
func require(s schema, keys ...string) schema {
	s["type"] = "object"
	s["required"] = keys
	return s
}
