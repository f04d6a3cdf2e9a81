package config

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

const someDrainToken = "c2l4dGVlbiBvciBtb3JlIGxldHRlcnM="

func loadDrainToken(status string, variables ...string) (*Config, error) {
	return Load(Source{Env: append(variables, "OUTRIDER_CONFIG=app: 127.0.0.1:8080\nstatus: "+status)})
}

func TestDrainTokenIsNeverShown(t *testing.T) {
	t.Parallel()
	c, err := loadDrainToken("{}", drainTokenVariable+"="+someDrainToken)
	if err != nil || c.Status.DrainToken != someDrainToken {
		t.Fatalf("the token was not read: %v", err)
	}
	document, _ := json.Marshal(c)
	if shown := fmt.Sprintf("%+v %#v %s %v", c, c.Status, document, c.Settings()); strings.Contains(shown, someDrainToken) {
		t.Errorf("the token is in %s", shown)
	}
}

func TestUnusableDrainTokenIsRefused(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ status, variable, want string }{
		{"{}", drainTokenVariable + "=unset", "at least 16"},
		{"{}", drainTokenVariable + "=", "status.drain_token"},
		{"{}", drainTokenVariable + "=" + someDrainToken + " more", "one line"},
		{`{ listen: "" }`, drainTokenVariable + "=" + someDrainToken, "which is off"},
		{"{ drain_token: " + someDrainToken + " }", "OTHER=1", "must not be in this file"},
	} {
		_, err := loadDrainToken(c.status, c.variable)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), someDrainToken) {
			t.Errorf("%s with %s: want %q without the token, got %v", c.status, c.variable, c.want, err)
		}
	}
}
