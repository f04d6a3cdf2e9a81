package compose

import (
	"strings"
	"testing"
)

func TestTheAppStartsItsSeparateSidecarUnlessItOwnsTheNetwork(t *testing.T) {
	t.Parallel()
	services, result := override(t, shop("    ports: [80]"), Options{}, Target{"shop", 80})
	if got := sprint(services["shop"]["depends_on"]); got != "map[shop-outrider:map[condition:service_started]]" {
		t.Errorf("depends_on: %s", got)
	}
	expectComments(t, result, "only while shop-network runs", "`port shop-network 6187`", "`run shop`", "`run -p`", "--scale")

	services, result = override(t, shop("    ports: [80]"), Options{Legacy: true}, Target{"shop", 80})
	if got := services["shop"]["depends_on"]; got != nil {
		t.Errorf("a cycle: depends_on %v", got)
	}
	expectLines(t, result.Notes, "`up -d shop-outrider` starts both")
	expectComments(t, result, "`port shop 6187`", "`exec shop`", "--scale")
}

// commentsOf returns the comments at the top of an override file, as one line.
func commentsOf(o *Override) string {
	top, _, _ := strings.Cut(string(o.Text), "\nservices:")
	return strings.ReplaceAll(top, "\n#  ", "")
}

// expectComments expects texts in the override file, and not among the notes that init prints.
func expectComments(t *testing.T, o *Override, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(commentsOf(o), text) || strings.Contains(sprint(o.Notes), text) {
			t.Errorf("want %q only in the comments:\n%s\nnotes: %q", text, commentsOf(o), o.Notes)
		}
	}
}

func TestCommandsThatWouldFailAreNamed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ keys, image, want string }{
		{"", "", "--no-deps `pull`"},
		{"", "outrider:1", "--no-deps `pull`"},
		{"profiles: [web]", "registry.example/outrider", "--no-deps --wait"},
	} {
		o := Options{Variables: Variables{"OUTRIDER_IMAGE": c.image}, App: []string{"serve"}}
		_, services := attachServices(t, shopWith(c.keys), o, Target{"shop", 80})
		inside, err := Inside("compose.yaml", []byte(shop("    "+c.keys)), Target{"shop", 80}, o)
		if err != nil {
			t.Fatal(err)
		}
		for _, notes := range []string{commentsOf(services), commentsOf(inside)} {
			for _, word := range []string{"--no-deps", "`pull`", "--wait"} {
				if strings.Contains(notes, word) != strings.Contains(c.want, word) {
					t.Errorf("%+v: %s", c, notes)
				}
			}
		}
	}
}
