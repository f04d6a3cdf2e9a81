package plain

import (
	"maps"
	"slices"

	"outrider/scripting/internal/chars"
	"outrider/scripting/internal/input"
	"outrider/scripting/internal/jsvalue"
)

func (c *call) hostMember(object, key string) value {
	switch object {
	case "req":
		switch p := input.PropertyOf(key); p {
		case input.PropHeaders, input.PropQuery, input.PropCookies:
			return value{Kind: jsvalue.KindLookup, Ref: p.Lookup()}
		case input.PropJSON, input.PropForm:
			return *c.awaited.Body(p, c.Inputs)
		case input.PropTLS, input.PropRawBody, input.PropertyCount:
		default:
			return c.property(p)
		}
	case "ctx":
		switch key {
		case "clusters":
			return value{Kind: jsvalue.KindClusters}
		case "data":
			return c.data()
		case "env":
			return c.script.env
		}
	}
	return jsvalue.LeaveToEngine()
}

func (c *call) clusterMember(name, key string) value {
	switch key {
	case "name":
		return jsvalue.Text(name)
	case "healthy":
		return jsvalue.Number(float64(c.Health.Observe(name, c.clusters).Healthy))
	case "total":
		return jsvalue.Number(float64(c.Health.Observe(name, c.clusters).Total))
	}
	for _, p := range input.LoadProperties {
		if p.Name == key {
			return jsvalue.Number(p.Of(c.Health.Load(name, c.clusters)))
		}
	}
	return jsvalue.LeaveToEngine()
}

// healthOf returns the health of a cluster, which is read once for each call.
func (c *call) healthOf(name string) input.ClusterHealth {
	found := c.Health.Find(name, c.clusters)
	if !found.Known && c.Health.Full() && c.Inputs != nil {
		jsvalue.LeaveToEngine() // the engine records all names instead
	}
	return found
}

// property returns a property of req.
func (c *call) property(p input.Property) value {
	switch p {
	case input.PropPath:
		return value{Kind: jsvalue.KindText, Text: c.readPath()}
	case input.PropCleanPath:
		if c.cleanPath == "" {
			c.cleanPath = chars.CleanPath(c.readPath())
		}
		return jsvalue.Text(c.cleanPath)
	case input.PropOrigin:
		hostHeader, _ := c.find(input.LookupHeaders, "host")
		return jsvalue.Text(input.ReadOrigin(c.request, c.Inputs, hostHeader))
	case input.PropPeer:
		peer := p.Read(c.request, c.Inputs)
		return jsvalue.OptionalText(peer, peer != "", jsvalue.KindNull)
	case input.PropURL:
		return jsvalue.Text(input.ReadURL(c.request, c.Inputs, c.readPath()))
	}
	return jsvalue.Text(p.Read(c.request, c.Inputs))
}

func (c *call) readPath() string {
	if c.path == "" {
		c.path = jsvalue.Text(input.PropPath.Read(c.request, c.Inputs)).Text
	}
	return c.path
}

// find returns the first header, parameter or cookie with a name.
func (c *call) find(kind input.Lookup, name string) (string, bool) {
	if kind != input.LookupHeaders {
		return c.params.Find(kind, name, c.request, c.Inputs)
	}
	for i := range c.headers {
		if c.headers[i].name == name {
			return c.headers[i].value, c.headers[i].present
		}
	}
	found, present := c.params.Find(kind, name, c.request, c.Inputs)
	c.headers = append(c.headers, header{name, found, present})
	return found, present
}

func (c *call) lookUp(kind input.Lookup, method, name string) value {
	switch method {
	case "get":
		found, present := c.find(kind, name)
		return jsvalue.OptionalText(found, present, jsvalue.KindNull)
	case "has":
		_, present := c.find(kind, name)
		return jsvalue.Boolean(present)
	case "getAll":
		if kind == input.LookupQuery {
			all := new(jsvalue.List)
			for _, p := range c.params.All(kind, c.request, c.Inputs) {
				if p.Name == name {
					all.Items = append(all.Items, jsvalue.Text(p.Value))
				}
			}
			return value{Kind: jsvalue.KindList, Ref: all}
		}
	}
	return jsvalue.LeaveToEngine()
}

// token is req.token for a translated script.
func (c *call) token(name string) value {
	if !slices.Contains(c.script.options.Tokens, name) {
		jsvalue.LeaveToEngine()
	}
	return *c.awaited.ClaimsOf(name)
}

// data returns ctx.data. If there is none, the engine throws the error.
func (c *call) data() value {
	if c.script.options.Data.Kind == jsvalue.KindUndefined {
		jsvalue.LeaveToEngine()
	}
	return c.script.options.Data
}

// envOf returns ctx.env.
func envOf(env map[string]string) value {
	r := new(jsvalue.Object)
	for _, name := range slices.Sorted(maps.Keys(env)) {
		r.Keys, r.Values = append(r.Keys, name), append(r.Values, value{Kind: jsvalue.KindText, Text: env[name]})
	}
	return value{Kind: jsvalue.KindObject, Ref: r}
}
