package gossip

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/sirupsen/logrus"
)

// Options configures a Mesh.
type Options struct {
	// Membership

	// Name identifies this sidecar to operators. It is required, but need not be unique.
	Name string
	// Bind is the address to listen on, for both UDP and TCP. Port 0 chooses a free one.
	Bind netip.AddrPort
	// Advertise is the address that peers are told. The default is Bind, or a local address if Bind
	// is unspecified. Port 0 means the port of Bind.
	Advertise netip.AddrPort
	// Join lists the peers to contact first, as "host:port" or "host". The default port is that of Bind.
	Join []string

	// Admission

	// Label names the network in at most 64 bytes. Meshes with different labels do not mix.
	Label string
	// Keys have 16, 24 or 32 bytes each. The first one encrypts, and all decrypt. Without keys,
	// packets are sent in plaintext.
	Keys [][]byte
	// Insecure allows plaintext on other addresses than loopback.
	Insecure bool

	// News to and from peers

	// Info describes this sidecar to its peers, until [Mesh.Announce] replaces it.
	Info Info
	// Receiver, if set, gets the claims of peers.
	Receiver Receiver
	// OnService, if set, gets the changes of the peers' services. The rules of [Receiver] apply.
	OnService func([]ServiceChange)

	// Environment

	// Log is required.
	Log logrus.FieldLogger
	// Rand is required, and only the Mesh may use it. Seed it differently on each sidecar, or all
	// will push their claims to the same few peers.
	Rand *rand.Rand
	// Transport, if set, replaces the sockets on Bind.
	Transport Transport
	// Rejoin is the interval at which the names in Join are resolved again; 0 means 15 s.
	Rejoin time.Duration
	// Resolve, if set, replaces the system's resolver. If it returns a *net.DNSError for a name that
	// does not exist, the former addresses of that name are forgotten. Any other error keeps them.
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)
}

// Transport carries packets and streams between sidecars. A custom one replaces Bind
// and Advertise.
type Transport = memberlist.Transport

// Receiver receives the claims of peers. The Mesh makes one call at a time from a
// goroutine of its own, in the order of Seq for each register. Calls may block briefly,
// and may call all methods of the Mesh except Leave.
type Receiver interface {
	// Receive is called for a peer's claim that is new or repeated with a higher Seq. When
	// several arrived for one register, only the last is reported.
	Receive(from Peer, c Claim)
	// Withdraw is called when a reported claim has become void: it has expired, its
	// observer left or died, or its observer made too many.
	Withdraw(o Observer, key string)
}

const (
	maxLabel         = 64
	pushPullInterval = time.Minute // memberlist lengthens it in groups of more than 32
)

// ErrAdvertise is returned when a Mesh finds no address that peers could use.
// Options.Advertise must then name it.
var ErrAdvertise = errors.New("no address to announce to peers")

func (o *Options) validate() error {
	if o.Name == "" || len(o.Name) > 100 {
		return fmt.Errorf("gossip: the name %q must have 1 to 100 bytes", o.Name)
	}
	if !o.Bind.IsValid() {
		return errors.New("gossip: no address to bind to")
	}
	if len(o.Label) > maxLabel {
		return fmt.Errorf("gossip: the label has %d bytes; the limit is %d", len(o.Label), maxLabel)
	}
	for _, entry := range o.Join {
		if _, _, err := splitJoin(entry, o.Bind.Port()); err != nil {
			return err
		}
	}
	return errors.Join(o.validateKeys(), o.Info.validate())
}

func (o *Options) validateKeys() error {
	if err := validateKeys(o.Keys); err != nil {
		return err
	}
	if len(o.Keys) > 0 || o.Insecure {
		return nil
	}
	for _, a := range []netip.AddrPort{o.Bind, o.Advertise} {
		if a.IsValid() && !a.Addr().IsLoopback() {
			return fmt.Errorf("gossip: %s is not a loopback address and there is no secret: "+
				"anyone who reaches it could join; configure a secret, or allow plaintext explicitly", a)
		}
	}
	return nil
}

// memberlist returns the library's configuration for these options.
func (o *Options) memberlist(id string, advertise netip.AddrPort, keys *memberlist.Keyring) *memberlist.Config {
	conf := memberlist.DefaultLANConfig()
	conf.Name = id
	conf.Label = o.Label
	conf.BindAddr, conf.BindPort = o.Bind.Addr().String(), int(o.Bind.Port())
	conf.AdvertiseAddr, conf.AdvertisePort = advertise.Addr().String(), int(advertise.Port())
	conf.Keyring = keys
	conf.Transport = o.Transport
	conf.TCPTimeout = exchangeTimeout
	conf.GossipInterval = 100 * time.Millisecond // for membership; for claims see tickInterval
	conf.PushPullInterval = pushPullInterval
	conf.EnableCompression = false // it allocates 78 KB for a packet of 80 bytes
	return conf
}

// idOf returns a unique node name; nameOf removes its suffix. Of two nodes with the same
// name, memberlist ignores the second.
func idOf(name string, suffix uint32) string { return fmt.Sprintf("%s-%08x", name, suffix) }

func nameOf(id string) string {
	if i := strings.LastIndexByte(id, '-'); i > 0 {
		return id[:i]
	}
	return id
}
