package compose

import (
	"fmt"
	"strings"

	"outrider/sidecar/internal/appenv"
)

// useRuntimeFiles gives the app the module for Node, and the trust store for Java unless it has its own,
// which the sidecar's container cannot read.
func (m *plan) useRuntimeFiles(s *appenv.Settings) {
	module, store := appenv.RuntimeFiles(bundleFile)
	s.Module = module
	switch {
	case !m.outbound.Intercepts:
	case appenv.OwnJavaStore(s.Before, nil).IsDefault():
		s.TrustStore = store
	default:
		m.notes = append(m.notes, fmt.Sprintf("%s keeps its own trust store for Java, and so rejects intercepted hosts; import %s into it at the start, or give the app's command after --, so that the sidecar does", m.Service, bundleFile))
	}
}

// imageOptions are the options for Node and Java that the image of a service sets. The override has to
// repeat them, because its variables replace those of the image.
type imageOptions struct {
	variables []string // NAME=value, escaped for compose
	unknown   error    // why the image could not be read
}

func (p *project) imageOptions(s *service, o Options) imageOptions {
	image, err := p.image(s, o)
	found := imageOptions{unknown: err}
	for _, name := range []string{"NODE_OPTIONS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"} {
		if value := appenv.Lookup(image.Env, name); value != "" {
			found.variables = append(found.variables, name+"="+strings.ReplaceAll(value, "$", "$$"))
		}
	}
	return found
}

// note says which of the service's own variables the override keeps.
func (i imageOptions) note(service string) string {
	const replaced = "the override replaces the proxy variables, NODE_OPTIONS and JAVA_TOOL_OPTIONS that %s gets from its image or an env_file; values under `environment` are kept"
	if i.unknown != nil {
		return fmt.Sprintf(replaced+". Options in the image would be kept too, but %v", service, i.unknown)
	}
	return fmt.Sprintf(replaced+", and so are the options that the image has now", service)
}
