package http2

import (
	"encoding/binary"
	"fmt"
)

// frameType is the type of a frame (RFC 9113, 6).
type frameType uint8

const (
	dataFrame frameType = iota
	headersFrame
	priorityFrame
	resetFrame
	settingsFrame
	pushPromiseFrame
	pingFrame
	goAwayFrame
	windowUpdateFrame
	continuationFrame
)

// Flags of frames.
const (
	ack         = 0x1 // SETTINGS, PING
	endStream   = 0x1 // DATA, HEADERS
	endHeaders  = 0x4
	padded      = 0x8
	hasPriority = 0x20
)

const (
	frameHeader  = 9        // bytes before the payload
	maxFrameSize = 16 << 10 // payload that we accept and send, the default of the protocol
	maxWindow    = 1<<31 - 1

	preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" // begins every connection (RFC 9113, 3.4)
)

// frame is the header of a frame.
type frame struct {
	length int
	kind   frameType
	flags  uint8
	stream uint32
}

func parseFrame(b []byte) frame {
	return frame{
		length: int(b[0])<<16 | int(b[1])<<8 | int(b[2]), kind: frameType(b[3]), flags: b[4],
		stream: binary.BigEndian.Uint32(b[5:]) & maxWindow,
	}
}

func (f frame) has(flag uint8) bool { return f.flags&flag != 0 }

func (f frame) append(dst []byte) []byte {
	dst = append(dst, byte(f.length>>16), byte(f.length>>8), byte(f.length), byte(f.kind), f.flags)
	return binary.BigEndian.AppendUint32(dst, f.stream)
}

// code is an error code (RFC 9113, 7).
type code uint32

const (
	noError code = iota
	protocolError
	internalError
	flowControlError
	settingsTimeout
	streamClosed
	frameSizeError
	refusedStream
	cancelled
	compressionError
	connectError
	enhanceYourCalm
	inadequateSecurity
	http11Required
)

func (c code) String() string {
	names := [...]string{
		"NO_ERROR", "PROTOCOL_ERROR", "INTERNAL_ERROR", "FLOW_CONTROL_ERROR", "SETTINGS_TIMEOUT", "STREAM_CLOSED", "FRAME_SIZE_ERROR",
		"REFUSED_STREAM", "CANCEL", "COMPRESSION_ERROR", "CONNECT_ERROR", "ENHANCE_YOUR_CALM", "INADEQUATE_SECURITY", "HTTP_1_1_REQUIRED",
	}
	if c >= code(len(names)) {
		return fmt.Sprintf("code %d", uint32(c))
	}
	return names[c]
}

// Settings (RFC 9113, 6.5.2; RFC 8441, 3).
const (
	headerTableSize       = 1
	enablePush            = 2
	maxConcurrentStreams  = 3
	initialWindowSize     = 4
	maxFrameSizeSetting   = 5
	maxHeaderListSize     = 6
	enableConnectProtocol = 8
)

func appendSetting(dst []byte, id uint16, value uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(dst, id), value)
}
