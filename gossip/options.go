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
	Name      string         // of this sidecar, for operators; need not be unique
	Bind      netip.AddrPort // for UDP and TCP both; port 0: any that is free
	Advertise netip.AddrPort // address announced to peers; zero: Bind, or a local address if that is unspecified; port 0: Bind's
	Join      []string       // peers: "host:port" or "host", names or addresses; without a port: Bind's
	Label     string         // of the network; meshes with different labels do not mix; at most 64 bytes
	Keys      [][]byte       // 16, 24 or 32 bytes each: the first encrypts, all decrypt; none: plaintext
	Insecure  bool           // allow plaintext beyond loopback
	Info      Info
	Receiver  Receiver              // may be nil
	OnService func([]ServiceChange) // called like the methods of Receiver; may be nil
	Log       logrus.FieldLogger
	Rand      *rand.Rand    // owned by the Mesh; with the same seed on all sidecars, all would push to the same few peers
	Transport Transport     // nil: UDP and TCP on Bind
	Rejoin    time.Duration // interval of resolving Join; 0: 15 s
	Resolve   func(ctx context.Context, host string) ([]netip.Addr, error)
	// nil: the system's resolver. For a name that does not exist the error is a
	// *net.DNSError that says so; then its former addresses are forgotten, after
	// any other error they are kept.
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
