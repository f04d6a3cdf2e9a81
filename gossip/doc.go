// Package gossip replicates small claims among sidecars, such as "this backend is down
// here". It knows nothing about backends and decides nothing: it hands the claims of
// peers to a Receiver, which makes its own checks.
//
// A claim is a register that only its observer writes. Of two claims by one observer
// about one key, the one with the higher Seq wins, in whatever order and however often
// they arrive. No wall clocks are compared: a claim travels with its age, and is
// dropped when that exceeds the TTL.
//
// Claims travel in four ways:
//
//   - A new claim is pushed to a few peers, which do the same (spread.go).
//   - A queue sends it a few more times, in case a push was lost (queue.go).
//   - Each acknowledged ping carries a digest, and a peer that differs requests all claims (repair.go).
//   - memberlist's push/pull exchanges all of them over TCP, at a join and about once a minute.
//
// A claim counts while its observer is a member. Ages never shrink, so a withdrawn claim does not return after a
// partition. Claims are not signed: a sidecar that sees one forged in its name continues under a new observer ID.
// Invalid input changes nothing, and is counted by reason.
//
// Start reading at mesh.go. A Mesh owns the lifecycle, and passes memberlist's callbacks to two parts that know
// neither it nor each other: discovery finds peers, and replication keeps the claims equal. All three share a group.
// The wire format of messages is in codec.go, that of a member's metadata in peer.go, and that of a service in service.go.
package gossip
