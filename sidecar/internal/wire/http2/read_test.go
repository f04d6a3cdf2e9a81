package http2

import (
	"bytes"
	"testing"
)

func TestAClientsFaultyFrameIsRefusedHoweverFarTheResponseIs(t *testing.T) {
	faults := map[string]struct {
		read func(*Session) error
		want code
	}{
		"DATA after the end of the request": {func(s *Session) error { return s.receiveFrame(frame{length: 4, stream: 1}, 4) }, streamClosed},
		"a short PRIORITY":                  {func(s *Session) error { return s.readPriority(frame{stream: 1}, make([]byte, 4)) }, frameSizeError},
	}
	for name, fault := range faults {
		for _, progress := range []string{"awaited", "sent", "sent and its stream released"} {
			s := unconnected()
			s.reader.window = connectionWindow
			if progress != "sent and its stream released" {
				st := &Stream{session: s, id: 1, received: true, sent: progress == "sent"}
				st.Init(nil)
				s.open = append(s.open, st)
			}
			if err := fault.read(s); err != nil {
				t.Fatal(err)
			}
			want := append(frame{length: 4, kind: resetFrame, stream: 1}.append(nil), 0, 0, 0, byte(fault.want))
			var got []byte
			if s.out.size > 0 {
				got = s.out.current.B[:s.out.used]
			}
			if !bytes.Equal(got, want) {
				t.Errorf("%s, with the response %s: the client gets % x, want % x", name, progress, got, want)
			}
		}
	}
}
