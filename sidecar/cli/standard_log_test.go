package cli

import (
	"bytes"
	"encoding/json"
	"log"
	"testing"

	"outrider/sidecar/config"
)

func TestTheStandardLogArrivesInTheProgramsFormatUntilItIsRestored(t *testing.T) {
	output, flags := log.Writer(), log.Flags()
	var written bytes.Buffer
	program := newLog(&written, config.Log{Level: "info", Format: config.LogJSON})
	restore := forwardStandardLog(program)
	log.Printf("panic: worker\nstack")
	restore()
	program.close()

	var line struct{ Level, Text string }
	if err := json.Unmarshal(written.Bytes(), &line); err != nil || line.Level != "warning" || line.Text != "panic: worker\nstack" {
		t.Errorf("the log has %q: %v", &written, err)
	}
	if log.Writer() != output || log.Flags() != flags {
		t.Error("the standard log is not restored")
	}
}
