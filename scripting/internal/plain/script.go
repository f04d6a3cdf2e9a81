// Package plain runs scripts without the JavaScript engine. Most routing scripts compare strings and
// return a cluster: when every part of a script belongs to a known subset, [Translate] converts its route
// function into Go closures, which cost a fraction of a call of the engine.
//
// The engine remains the reference. A translated script cannot write, loop without end or wait, so a call
// that meets anything unusual (a value of null that is used, a character beyond ASCII where positions
// count, a cluster that does not exist) is abandoned and repeated in the engine, which then produces the
// decision or the error.
package plain

import (
	"sync"

	"github.com/sirupsen/logrus"

	"outrider/scripting/internal/decision"
	"outrider/scripting/internal/input"
	"outrider/scripting/internal/jsvalue"
)

type value = jsvalue.Value

// A Script is a translated route function.
type Script struct {
	options Options
	body    statement
	slots   int   // number of local variables
	env     value // ctx.env
	calls   sync.Pool
}

// Options are the options of a script that its translation needs, see scripting.Options.
type Options struct {
	Log            logrus.FieldLogger
	Clusters       input.Clusters
	DefaultCluster string
	Tokens         []string
	Data           value // undefined if there is none
	Env            map[string]string
	OnCall         func(*input.Inputs, decision.Decision)
	Masking        *input.Masking
}

// A call is one call of a translated script.
type call struct {
	input.Run

	script   *Script
	request  input.Request
	clusters input.Clusters
	awaited  *input.Awaited
	vars     []value

	path, cleanPath string // cached, since each read copies them
	params          input.Params
	headers         []header
}

// A header is one that the call has read, by the name that the script uses.
type header struct {
	name, value string
	present     bool
}

// Route runs the translated script. It returns false if the engine has to decide.
func (p *Script) Route(r input.Request, o *input.State) (d decision.Decision, ok bool, wanted input.Wanted) {
	c, _ := p.calls.Get().(*call)
	if c == nil {
		c = &call{script: p, vars: make([]value, p.slots)}
	}
	c.begin(r, o)
	defer func() {
		if x := recover(); x != nil {
			wanted, _ = x.(input.Wanted)
			if _, known := x.(jsvalue.EngineNeeded); !known && wanted == nil {
				p.options.Log.WithField("cause", x).Error("a translated script failed; falling back to the JavaScript engine")
			}
			c.Abandon(o, wanted != nil)
			d, ok = decision.Decision{}, false
		}
		c.end()
		p.calls.Put(c)
	}()
	result, _ := p.body(c)
	if decision.Read(&d, result, c) != nil {
		jsvalue.LeaveToEngine() // the engine reports the error
	}
	c.Report(&d, o.Now, c.awaited, p.options.Masking)
	return d, true, nil
}

func (c *call) begin(r input.Request, o *input.State) {
	c.request, c.clusters, c.awaited = r, c.script.options.Clusters, o.Awaited
	if o.Clusters != nil {
		c.clusters = o.Clusters
	}
	c.Begin(r, o, c.script.options.OnCall)
}

// end releases everything of the request.
func (c *call) end() {
	c.request, c.clusters, c.awaited = nil, nil, nil
	clear(c.vars)
	c.path, c.cleanPath = "", ""
	clear(c.headers)
	c.headers = c.headers[:0]
	c.params.Reset()
}

// Usable implements [decision.Call].
func (c *call) Usable(cluster string) (bool, error) {
	health := c.healthOf(cluster)
	if !health.Known {
		jsvalue.LeaveToEngine()
	}
	return health.Healthy > 0, nil
}

// DefaultCluster implements [decision.Call].
func (c *call) DefaultCluster() string { return c.script.options.DefaultCluster }
