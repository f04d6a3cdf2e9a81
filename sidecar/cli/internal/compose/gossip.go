package compose

// gossip is the part of a plan by which separate sidecars share health. The settings are variables of the
// sidecar's container: in outrider.yaml, the path of the key would make commands on the host fail.
type gossip struct {
	network string // all sidecars are in it
	join    string // the name that resolves to them there
}

// planGossip returns where the sidecars of the targets find each other; nil without gossip.
func (p *project) planGossip(targets []Target, o Options) (*gossip, error) {
	if !o.Gossip {
		return nil, nil
	}
	if err := p.checkProviders(keyProvider(keyFolder)); err != nil {
		return nil, err
	}
	var services []*service
	err := p.each(targets, func(t Target, s *service) error {
		services = append(services, s)
		if mode := s.text("network_mode"); mode != "" {
			return s.errorAt("network_mode", "with network_mode: %s it is in no network of the project, where sidecars find each other; remove that key, or write --gossip=false", mode)
		}
		kept := o.Earlier.kept(t.Service)
		for _, key := range []string{"join", "secret_file", "insecure"} {
			if kept.get("gossip", key) != nil {
				return s.errorAt("", "--gossip would replace gossip.%s of its outrider.yaml; remove that section, or write --gossip=false", key)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	g := new(gossip)
	g.network, g.join, err = p.meetingPoint(services)
	return g, err
}

// aliases returns the names in a network by which sidecars find each other. With gossip, only one network has
// such a name, because a sidecar announces its address in the network where it finds its peers.
func (g *gossip) aliases(network string) []any {
	switch {
	case g == nil:
		return []any{gossipAlias}
	case network == g.network:
		return []any{g.join}
	}
	return nil
}

// GossipVariables returns the lines for the sidecar's environment, for the template.
func (m plan) GossipVariables() string {
	if m.gossip == nil {
		return ""
	}
	return block(mapping{}.with("OUTRIDER_GOSSIP__JOIN", "["+m.gossip.join+"]").with("OUTRIDER_GOSSIP__SECRET_FILE", keyFolder+keyFile), "      ")
}

// KeyVolume returns the entry for the sidecar's list of volumes, for the template.
func (m plan) KeyVolume() string {
	if m.gossip == nil {
		return ""
	}
	return ", " + quote(keyProvider(keyFolder).mount())
}
