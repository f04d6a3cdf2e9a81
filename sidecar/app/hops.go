package app

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"outrider/sidecar/admin"
	"outrider/sidecar/app/internal/hops"
	"outrider/sidecar/proxy"
)

// Hops implements admin.Sidecar.
func (a *App) Hops(ctx context.Context, id string) admin.Trail {
	if a.identity == nil {
		return admin.Trail{}
	}
	member := func(p admin.PeerStatus) hops.Sidecar {
		return hops.Sidecar{Service: p.Service.Name, Name: p.Name, Address: p.Service.Address}
	}
	peers := a.Peers()
	search := hops.Search{Self: member(peers.Self), Record: a.hopRecord(), TLS: a.identity.Control, PeerTimeout: a.hopTimeout}
	// Gossip may still list a sidecar whose address a newer one has taken.
	slices.SortStableFunc(peers.Peers, func(a, b admin.PeerStatus) int { return b.Since.Compare(a.Since) })
	for _, p := range peers.Peers {
		if p.Service.Name != "" {
			search.Peers = append(search.Peers, member(p))
		}
	}
	return search.Run(ctx, id)
}

// reportHops answers a peer's request for hops.Path.
func (a *App) reportHops(query string) *proxy.Respond {
	q, err := hops.ParseQuery(query)
	if err != nil {
		return &proxy.Respond{Status: http.StatusBadRequest, Body: err.Error()}
	}
	text, err := json.Marshal(a.hopRecord().Report(q))
	if err != nil {
		return &proxy.Respond{Status: http.StatusInternalServerError, Body: err.Error()}
	}
	return &proxy.Respond{Status: http.StatusOK, Header: [][2]string{{"Content-Type", "application/json"}}, Body: string(text)}
}

func (a *App) hopRecord() hops.Record {
	c, to := a.active.Load().config, a.observers.Load()
	return hops.Record{
		Started: a.started, Requests: to.recent, Errors: to.errors, Waits: &a.waits, Mask: a.mask,
		IsService: func(name string) bool {
			called := c.Cluster(name)
			return called != nil && called.Discovered
		},
	}
}
