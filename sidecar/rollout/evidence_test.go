package rollout_test

import (
	"sync/atomic"
	"testing"

	"outrider/sidecar/rollout"
)

// recovering are clusters whose backends are down at first.
type recovering struct {
	oneAndTwo

	healthy atomic.Int32
}

func (c *recovering) Health(string) (healthy, total int, ok bool) {
	return int(c.healthy.Load()), 1, true
}

func TestOnlyANewInputEndsABanWhoseFailuresCannotBeRepeated(t *testing.T) {
	t.Parallel()
	clusters := new(recovering)
	s := open(t, always("one"), func(with *setup) { with.config.Clusters = clusters })
	s.save("function route(req, ctx) { return ctx.clusters.two.healthy ? 'two' : req.nothing.here; }")
	s.failOften()
	clusters.healthy.Store(1)
	for _, step := range []struct {
		env  map[string]string
		want string
	}{{nil, "one"}, {map[string]string{"NEW": "1"}, "two"}} {
		settings := s.settings()
		settings.Env, settings.DefaultCluster = step.env, "one"
		candidate, err := s.Prepare(rollout.Configuration{Settings: settings, Clusters: clusters}, rollout.Automatic)
		must(t, err)
		candidate.Activate()
		if got := s.decides("/"); got != step.want {
			t.Errorf("with the variables %v, the script decides %s\n%s", step.env, got, s.log)
		}
	}
}
