package main

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"time"

	"golang.org/x/net/http2"
)

// disturb sends HTTP/2 frames that are valid one by one and make no sense together, and reads
// the answers or does not.
func (s *stage) disturb(ctx context.Context) {
	for ctx.Err() == nil {
		s.withOthers(s.disturbOnce)
	}
}

func (s *stage) disturbOnce() {
	nc, err := net.DialTimeout("tcp", s.sidecars[rand.IntN(len(s.sidecars))].plain, patience)
	if err != nil {
		time.Sleep(10 * time.Millisecond) // the sidecar is restarting
		return
	}
	defer func() { _ = nc.Close() }()
	_ = nc.SetDeadline(time.Now().Add(time.Duration(rand.IntN(1000)) * time.Millisecond))
	if rand.IntN(2) == 0 {
		go func() { _, _ = io.Copy(io.Discard, nc) }()
	}
	s.tally.count("senseless frames: " + sendFrames(nc))
}

// sendFrames reports whether the sidecar ended the connection.
func sendFrames(nc net.Conn) string {
	// A request whose path is in the static table; an index that exists only in some tables; a
	// field that changes the table.
	blocks := [][]byte{{0x82, 0x86, 0x84, 0x01, 1, 'a'}, {0x82, 0x86, 0x84, 0xbe, 0x01, 1, 'a'}, {0x82, 0x86, 0x84, 0x40, 1, 'x', 1, 'y', 0x01, 1, 'a'}}
	f := http2.NewFramer(nc, nc)
	f.AllowIllegalWrites = true
	_, err := io.WriteString(nc, http2.ClientPreface)
	if err == nil {
		err = f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(rand.IntN(70_000))})
	}
	stream := uint32(1)
	for range rand.IntN(300) {
		if err != nil {
			return "closed by the sidecar"
		}
		switch old := stream - min(stream-1, 2*rand.Uint32N(4)); rand.IntN(12) {
		case 0, 1, 2, 3:
			stream += 2
			err = f.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: blocks[rand.IntN(len(blocks))], EndHeaders: rand.IntN(50) > 0, EndStream: rand.IntN(2) == 0})
		case 4, 5, 6:
			err = f.WriteData(old, rand.IntN(3) == 0, make([]byte, rand.IntN(16<<10)))
		case 7:
			err = f.WriteRSTStream(old, http2.ErrCodeCancel)
		case 8:
			err = f.WriteWindowUpdate(old*uint32(rand.IntN(2)), 1+rand.Uint32N(100_000))
		case 9:
			err = f.WritePing(false, [8]byte{})
		case 10:
			err = f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(rand.IntN(70_000))}, http2.Setting{ID: http2.SettingHeaderTableSize, Val: uint32(rand.IntN(5000))})
		default:
			err = f.WritePriority(old, http2.PriorityParam{StreamDep: 0})
		}
	}
	return "sent"
}
