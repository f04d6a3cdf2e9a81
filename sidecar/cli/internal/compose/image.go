package compose

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Image holds the settings of an image that matter here, with the names that `docker image inspect` gives them.
type Image struct {
	Entrypoint, Cmd []string
	Env             []string
	StopSignal      string
	ExposedPorts    map[string]struct{}
	Healthcheck     *struct{}
	// HealthTest is Healthcheck.Test.
	HealthTest []string `json:"-"`
}

// ErrNoImage means that an image is not on this machine.
var ErrNoImage = errors.New("no such image")

// image returns the image of a service. The error says how to get it.
func (p *project) image(s *service, o Options) (Image, error) {
	names := []string{s.text("image")}
	if names[0] == "" { // compose names what it builds
		names = []string{p.name + "-" + strings.ToLower(s.name), p.name + "_" + strings.ToLower(s.name)}
		if o.Underscores {
			slices.Reverse(names)
		}
	}
	err := ErrNoImage
	for _, name := range names {
		if o.Inspect != nil && errors.Is(err, ErrNoImage) {
			var image Image
			if image, err = o.Inspect(name); err == nil {
				return image, nil
			}
		}
	}
	if !errors.Is(err, ErrNoImage) {
		return Image{}, fmt.Errorf("its image %s cannot be read: %w", names[0], err)
	}
	verb := "pull"
	if s.has("build") {
		verb = "build"
	}
	return Image{}, fmt.Errorf("its image %s is not on this machine; get it with: %s %s %s", names[0], o.command(), verb, s.name)
}
