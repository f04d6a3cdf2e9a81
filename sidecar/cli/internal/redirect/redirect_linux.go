package redirect

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"unsafe"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

const tableName = "outrider"

// loopbackIndex is the index of lo in every network namespace.
const loopbackIndex = 1

// Set replaces the rule of this network namespace, in one transaction:
//
//	table inet outrider {
//		chain capture { type nat hook prerouting priority dstnat; iif != lo tcp dport FROM fib daddr type local redirect to :TO }
//		chain guard { type filter hook input priority filter; iif != lo tcp dport FROM drop }
//	}
//
// A redirect applies only to new connections, so the second chain cuts off those that are older than the rule.
// onlyOwn is false if the kernel has no `fib`. Connections that this host routes to others are then redirected too.
func (r Rule) Set() (onlyOwn bool, err error) {
	err = r.set(&expr.Fib{Register: 1, FlagDADDR: true, ResultADDRTYPE: true},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: binaryutil.NativeEndian.PutUint32(unix.RTN_LOCAL)})
	if errors.Is(err, unix.ENOENT) {
		return false, r.set()
	}
	return true, err
}

// set sets the rule for the destinations that match.
func (r Rule) set(destination ...expr.Any) error {
	c, err := nftables.New()
	if err != nil {
		return explain(err)
	}
	table := c.AddTable(&nftables.Table{Family: nftables.TableFamilyINet, Name: tableName})
	c.FlushTable(table)
	add := func(chain *nftables.Chain, action ...expr.Any) {
		chain.Table = table
		c.AddRule(&nftables.Rule{Table: table, Chain: c.AddChain(chain), Exprs: slices.Concat(arrivesAt(r.From), action)})
	}
	add(&nftables.Chain{Name: "capture", Type: nftables.ChainTypeNAT, Hooknum: nftables.ChainHookPrerouting, Priority: nftables.ChainPriorityNATDest},
		append(destination, &expr.Immediate{Register: 1, Data: binaryutil.BigEndian.PutUint16(r.To)}, &expr.Redir{RegisterProtoMin: 1})...)
	add(&nftables.Chain{Name: "guard", Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookInput, Priority: nftables.ChainPriorityFilter},
		&expr.Verdict{Kind: expr.VerdictDrop})
	return explain(c.Flush())
}

// arrivesAt matches the TCP packets that come from outside the namespace to a port.
func arrivesAt(port uint16) []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyIIF, Register: 1},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: binaryutil.NativeEndian.PutUint32(loopbackIndex)},
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte{unix.IPPROTO_TCP}},
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2}, // the destination port
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: binaryutil.BigEndian.PutUint16(port)},
	}
}

// Check returns an error unless this network namespace has a rule.
func Check() error {
	c, err := nftables.New()
	if err == nil {
		_, err = c.ListTableOfFamily(tableName, nftables.TableFamilyINet)
	}
	if errors.Is(err, unix.ENOENT) {
		return errors.New("no port is redirected")
	}
	return explain(err)
}

// explain adds the probable cause to an error of the kernel, and keeps nil.
func explain(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EPERM):
		return errors.New("that needs the user root with the capability NET_ADMIN")
	}
	return fmt.Errorf("that needs a kernel with NF_TABLES_INET, NFT_NAT and NFT_REDIR (under SELinux, run `modprobe nft_redir` on the host): %w", err)
}

// DropCapabilities removes the capabilities of all threads. It fails in a program that was built with cgo.
func DropCapabilities() error {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var none [2]unix.CapUserData
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_CAPSET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&none)), 0); errno != 0 {
		return errno
	}
	return nil
}
