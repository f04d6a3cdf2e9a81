package app_test

import (
	"context"
	"testing"

	"outrider/sidecar/admin"
	"outrider/sidecar/app"
)

func TestTheRecordIsLimitedToHalfOfTheMemory(t *testing.T) {
	t.Parallel()
	const clusters = "clusters: { one: { backends: ['127.0.0.1:1'] } }\n"
	s := start(t, clusters+"script: { record: 15000 }\n", func(o *app.Options) { o.TotalMemory = 64 << 20 })
	s.log.await(t, "script.record is 15000, but only 9586 requests are kept")
	s.write(clusters + "script: { record: 1000000 }\n")
	if err := s.Reload(context.Background(), admin.Manual); err != nil {
		t.Fatal(err)
	}
	s.log.await(t, "script.record is 1000000, but only 9586 requests are kept")
}
