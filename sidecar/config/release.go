package config

// Release is the Helm release that has installed the sidecar. The zero value is none.
type Release struct {
	Name     string
	Isolated bool     // calls to the services that it defines stay within it
	Defines  []string // the called services that it had when the sidecar's container started; none unless Isolated
}

// The chart sets these variables. They are not OUTRIDER_* variables, because those set keys of the
// configuration. The chart and the image can be of different releases, so the names must not change.
const (
	releaseVariable  = "HELM_OUTRIDER_RELEASE"
	isolatedVariable = "HELM_OUTRIDER_ISOLATED"
	definesPrefix    = "HELM_OUTRIDER_DEFINES_" // followed by the name of a service
)

// release reads the variables of the chart.
func (u *validator) release() Release {
	name, _ := u.lookup(releaseVariable)
	if name == "" {
		return Release{}
	}
	isolated, _ := u.lookup(isolatedVariable)
	r := Release{Name: name, Isolated: isolated == "true"}
	for _, call := range u.c.Service.Calls {
		if _, defined := u.lookup(definesPrefix + call.Name); defined && r.Isolated {
			r.Defines = append(r.Defines, call.Name)
		}
	}
	return r
}
