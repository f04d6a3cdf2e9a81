package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Overrider holds the overrides of a sidecar: temporary decisions that precede its script.
type Overrider interface {
	// MayOverride reports whether the configuration allows overrides.
	MayOverride() bool

	// Overrides returns the active overrides in the order of their ids. It does not block.
	Overrides() []OverrideStatus

	// AddOverride activates an override. It fails if the override is invalid, and blocks only to
	// resolve the name of a destination.
	AddOverride(context.Context, *Override) (OverrideStatus, error)

	// RemoveOverrides ends the override with this id, or all of them for 0, and returns the ended
	// ones. It fails for an id that was never given.
	RemoveOverrides(id int) ([]OverrideStatus, error)
}

// Override is the body of POST /overrides. It is one JSON object with the keys match, to, times and
// for, and those of a decision of the script: respond, fault, cluster, path, requestHeaders,
// responseHeaders, responseEdits, timeout, hashKey and limit.
type Override struct {
	Match    OverrideMatch
	To       string          // address for the requests, instead of the cluster's backends; may be empty
	Times    int             // requests after which it ends; 0: any number
	For      time.Duration   // after which it ends; 0: the default
	Decision json.RawMessage // object with the other keys; nil: there are none
}

// OverrideStatus describes an override. GET /status has no values of headers or fields in Match.
type OverrideStatus struct {
	ID     int           `json:"id"`     // number by which DELETE /overrides/ID ends it
	Name   string        `json:"name"`   // "override 3, 1 of 2 left", as in logs
	Match  OverrideMatch `json:"match"`  // conditions that a request must all meet
	Effect string        `json:"effect"` // "respond 503", "delay 2s"
	Used   int           `json:"used"`   // requests that it has changed
	Times  int           `json:"times"`  // requests after which it ends; 0: any number
	Until  time.Time     `json:"until"`  // when it ends at the latest
}

// OverridesStatus is the response to GET and DELETE /overrides: the active overrides, or the ended
// ones.
type OverridesStatus struct {
	Overrides []OverrideStatus `json:"overrides"` // the active overrides
}

// UnmarshalJSON implements json.Unmarshaler. The keys of the decision are not checked.
func (o *Override) UnmarshalJSON(text []byte) error {
	var all map[string]json.RawMessage
	if err := json.Unmarshal(text, &all); err != nil {
		return fmt.Errorf("an override is a JSON object such as {\"match\": {\"cluster\": \"orders\"}, \"respond\": {\"status\": 503}, \"times\": 2}: %w", err)
	}
	limit := ""
	for key, into := range map[string]any{"match": &o.Match, "to": &o.To, "times": &o.Times, "for": &limit} {
		if err := decodeStrictly(all[key], into); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		delete(all, key)
	}
	if limit != "" {
		span, err := time.ParseDuration(limit)
		if err != nil || span <= 0 {
			return fmt.Errorf("for: %q is not a duration; write one such as \"30s\"", limit)
		}
		o.For = span
	}
	if len(all) == 0 {
		return nil
	}
	var err error
	o.Decision, err = json.Marshal(all)
	return err
}

// MarshalJSON implements json.Marshaler.
func (o *Override) MarshalJSON() ([]byte, error) {
	all := map[string]any{"match": o.Match}
	if o.Decision != nil {
		if err := json.Unmarshal(o.Decision, &all); err != nil {
			return nil, err
		}
	}
	if o.To != "" {
		all["to"] = o.To
	}
	if o.Times != 0 {
		all["times"] = o.Times
	}
	if o.For != 0 {
		all["for"] = o.For.String()
	}
	return json.Marshal(all)
}

const (
	overridesPath  = "/overrides"
	allowOverrides = "write `admin: { overrides: true }`, or `dev: true`, into the configuration"
)

func (a *api) overrideRoutes() routes {
	return routes{
		{method: http.MethodGet, path: overridesPath, handle: a.overrides, needsToken: true},
		{method: http.MethodPost, path: overridesPath, handle: a.addOverride, readsBody: true},
		{method: http.MethodDelete, path: overridesPath, handle: a.removeOverrides},
		{method: http.MethodDelete, path: overridesPath + "/*", handle: a.removeOverrides},
	}
}

func (a *api) overrides(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, OverridesStatus{orEmpty(a.sidecar.Overrides())})
}

func (a *api) addOverride(w http.ResponseWriter, r *http.Request) {
	if !a.sidecar.MayOverride() {
		newError(http.StatusForbidden, "overrides are off: %s", allowOverrides).write(w)
		return
	}
	var o Override
	if refused := readJSON(w, r, &o); refused != nil {
		refused.write(w)
		return
	}
	added, err := a.sidecar.AddOverride(r.Context(), &o)
	if err != nil {
		newError(http.StatusUnprocessableEntity, "%v", err).write(w)
		return
	}
	writeJSON(w, http.StatusOK, added)
}

func (a *api) removeOverrides(w http.ResponseWriter, r *http.Request) {
	id := 0
	if text, one := strings.CutPrefix(r.URL.Path, overridesPath+"/"); one {
		var err error
		if id, err = strconv.Atoi(text); err != nil || id <= 0 {
			newError(http.StatusNotFound, "%q is not the id of an override: GET /overrides lists them", text).write(w)
			return
		}
	}
	ended, err := a.sidecar.RemoveOverrides(id)
	if err != nil {
		newError(http.StatusNotFound, "%v", err).write(w)
		return
	}
	writeJSON(w, http.StatusOK, OverridesStatus{orEmpty(ended)})
}

// Overrides returns the active overrides.
func (c Client) Overrides(ctx context.Context) (OverridesStatus, error) {
	var s OverridesStatus
	err := c.do(ctx, call{method: http.MethodGet, path: overridesPath, timeout: statusTimeout}, &s)
	return s, err
}

// AddOverride adds an override and returns its state.
func (c Client) AddOverride(ctx context.Context, o *Override) (OverrideStatus, error) {
	var s OverrideStatus
	body, err := json.Marshal(o)
	if err == nil {
		err = c.do(ctx, call{method: http.MethodPost, path: overridesPath, timeout: statusTimeout, body: body}, &s)
	}
	return s, err
}

// RemoveOverrides ends the override with this id, or all of them for 0, and returns the ended ones.
func (c Client) RemoveOverrides(ctx context.Context, id int) (OverridesStatus, error) {
	path := overridesPath
	if id != 0 {
		path += "/" + strconv.Itoa(id)
	}
	var s OverridesStatus
	err := c.do(ctx, call{method: http.MethodDelete, path: path, timeout: statusTimeout}, &s)
	return s, err
}
