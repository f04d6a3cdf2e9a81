package decision

import (
	"errors"
	"fmt"
	"strings"

	"outrider/scripting/internal/chars"
	"outrider/scripting/internal/jsvalue"
	"outrider/scripting/spelling"
)

// Keys are the keys of a returned object.
//
//nolint:gochecknoglobals // immutable table
var Keys = []string{"cluster", "rule", "requestHeaders", "responseHeaders", "responseEdits", "path", "hashKey", "timeout", "on", "limit", "mirror", "fault", "respond"}

// A Call is the call of a script whose result is read. Its methods run on the goroutine of [Read]
// and must not block.
type Call interface {
	// Usable reports whether a cluster has a usable backend. It fails if the cluster does not exist.
	Usable(cluster string) (bool, error)
	// Random returns the next result of Math.random.
	Random() float64
	// DefaultCluster returns the cluster for a call that returns nothing; "" if there is none.
	DefaultCluster() string
	// HasListedHeaders reports whether the script has iterated over req.headers, as a copy does.
	HasListedHeaders() bool
	// Header returns one of those headers as the script sees it; false if there is none.
	Header(name string) (string, bool)
}

// Read fills an empty decision from the value that route has returned. After an error, only its
// Rule and Fault are valid.
func Read(d *Decision, returned jsvalue.Value, call Call) error {
	return d.read(returned, call, 1)
}

// read reads a decision that may be nested in others under `on`; level counts from 1.
func (d *Decision) read(v jsvalue.Value, call Call, level int) error {
	switch v.Kind {
	case jsvalue.KindText:
		return d.chooseNamed(v.Text, call)
	case jsvalue.KindUndefined, jsvalue.KindNull:
		if d.Cluster, d.Outcome = call.DefaultCluster(), Default; d.Cluster == "" {
			d.Outcome = NoRoute
		}
		return nil
	}
	if length, ok := v.Length(); ok {
		return d.chooseFromList(v, length, call)
	}
	object, ok := v.Members()
	switch {
	case !ok && v.Class() == "":
		return fmt.Errorf("route returned %s", v.Describe())
	case !ok:
		return d.choose(v, call)
	case v.Class() == "Promise":
		return errors.New("route returned a Promise: it must return synchronously, without async or await")
	case isWeights(&object, false):
		return d.chooseByWeight(&object, call)
	}
	return d.readObject(&object, call, level)
}

func (d *Decision) readObject(object *jsvalue.Members, call Call, level int) error {
	if key, found := object.UnknownKey(Keys); found {
		return fmt.Errorf("route returned an object with %s", UnknownKey(key))
	}
	rule, fault, err := readCommon(object)
	if err != nil {
		return err
	}
	cluster, respond := object.Get("cluster"), object.Get("respond")
	switch {
	case cluster.IsNothing() && respond.IsNothing():
		return errors.New("route returned an object with neither cluster nor respond")
	case !cluster.IsNothing() && !respond.IsNothing():
		return errors.New("route returned an object with both cluster and respond")
	}
	d.Rule, d.Fault = rule, fault

	if cluster.IsNothing() {
		if key, found := forwardingKey(object); found {
			return fmt.Errorf("route returned an object with respond and %s, which requires a cluster", key)
		}
		return d.readRespond(respond)
	}
	if err := d.readForward(object, call); err != nil {
		return err
	}
	if err := d.choose(cluster, call); err != nil {
		return err
	}
	if d.On, err = readReactions(object.Get("on"), call, level); err != nil {
		return err
	}
	return d.readMirror(object.Get("mirror"), call)
}

// UnknownKey describes a key that decisions do not have.
func UnknownKey(key string) string {
	switch key {
	case "status", "statusCode", "body":
		return fmt.Sprintf("the unknown key %q: write { respond: { status, headers, body } }", key)
	case "headers":
		return fmt.Sprintf("the unknown key %q: write requestHeaders for the backend, responseHeaders for the client, or respond: { status, headers, body }", key)
	}
	if hint := spelling.DidYouMean(key, Keys); hint != "" {
		return fmt.Sprintf("the unknown key %q%s", chars.ShortName(key), hint)
	}
	return fmt.Sprintf("the unknown key %q; expected one of %s", chars.ShortName(key), strings.Join(Keys, ", "))
}

// readCommon reads the properties that go with a cluster and with a response.
func readCommon(object *jsvalue.Members) (rule string, fault *Fault, err error) {
	v := object.Get("rule")
	if !v.IsNothing() && v.Kind != jsvalue.KindText {
		return "", nil, fmt.Errorf("route returned an object whose rule is %s; expected a string", v.Describe())
	}
	fault, err = readFault(object.Get("fault"))
	return chars.Truncate(chars.OneLine(v.Text), MaxRule-len("...")), fault, err
}

// forwardingKey returns the first key with a value that cannot go with respond, and false if there is none.
func forwardingKey(object *jsvalue.Members) (string, bool) {
	for i, key := range object.Keys {
		if key != "respond" && key != "rule" && key != "fault" && !object.At(i).IsNothing() {
			return key, true
		}
	}
	return "", false
}

// readForward reads the properties that accompany a cluster. call is nil if no script has made them.
func (d *Decision) readForward(object *jsvalue.Members, call Call) (err error) {
	if d.RequestHeaders, err = readRequestHeaders(object.Get("requestHeaders"), call); err != nil {
		return err
	}
	if d.ResponseHeaders, err = readResponseHeaders("responseHeaders", object.Get("responseHeaders")); err != nil {
		return err
	}
	if d.ResponseEdits, err = readResponseEdits(object.Get("responseEdits")); err != nil {
		return err
	}
	if d.Path, err = ReadPath(object.Get("path")); err != nil {
		return err
	}
	if d.HashKey, err = readKey("hashKey", object.Get("hashKey")); err != nil {
		return err
	}
	if d.Timeout, err = readTimeout(object.Get("timeout")); err != nil {
		return err
	}
	d.Limit, err = readLimit(object.Get("limit"))
	return err
}

func (d *Decision) readMirror(v jsvalue.Value, call Call) error {
	if v.IsNothing() {
		return nil
	}
	if !isName(v) {
		return errors.New(InvalidMirror(v.Describe()))
	}
	if _, err := call.Usable(v.Text); err != nil {
		return fmt.Errorf("%w (mirror)", err)
	}
	d.setMirror(v.Text)
	return nil
}

// setMirror sets the mirror. The cluster that gets the request is not its own mirror, which may happen
// where weights choose it.
func (d *Decision) setMirror(cluster string) {
	if cluster != d.Cluster {
		d.Mirror = cluster
	}
}

// InvalidMirror describes a value of mirror that is not a name.
func InvalidMirror(what string) string {
	return "mirror is " + what + "; expected a cluster name"
}
