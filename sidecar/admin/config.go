package admin

import "net/http"

// ConfigText is the response to GET /config: the keys of the active configuration in the order of
// the documentation, and the result of the last reload. Possible secrets are hidden.
type ConfigText struct {
	Config   ConfigStatus `json:"config"`
	Settings []Setting    `json:"settings"`
}

// Setting is one key of the configuration.
type Setting struct {
	Key   string `json:"key"`   // clusters.one.check.interval
	Value string `json:"value"` // as written, after substitution of variables
	Place string `json:"place"` // where it was set; empty: default
}

func (a *api) config(w http.ResponseWriter, r *http.Request) {
	writeJSON(w, http.StatusOK, ConfigText{Config: a.sidecar.StatusFor(readerOf(r)).Config, Settings: orEmpty(a.sidecar.Settings())})
}

// ClustersStatus is the response to GET /clusters, a part of [Status].
type ClustersStatus struct {
	Clusters []ClusterStatus `json:"clusters"`
}

func (a *api) clusters(w http.ResponseWriter, r *http.Request) {
	writeJSON(w, http.StatusOK, ClustersStatus{a.sidecar.StatusFor(readerOf(r)).withEmptyLists().Clusters})
}
