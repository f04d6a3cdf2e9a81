package compose

import "fmt"

// Inside creates an override file by which a service runs its app through a sidecar in the same
// container. Its ports, networks and names stay as they are.
func Inside(file string, text []byte, t Target, o Options) (*Override, error) {
	project, err := parse(file, text)
	if err != nil {
		return nil, err
	}
	s, err := project.find(t.Service)
	if err != nil {
		return nil, err
	}
	if mode, _ := s["network_mode"].(string); mode == "none" {
		return nil, project.errorAt(t.Service, "network_mode", "it has no network: there is nothing to proxy")
	}
	if _, taken := project.services[program]; taken {
		return nil, project.errorAt(program, "", "a service with this name already exists; rename it, because the service that provides the sidecar binary needs the name")
	}
	admin := AdminPort(0)
	made := plan{Target: t, admin: admin}
	if ports, _ := s["ports"].([]any); len(ports) > 0 {
		for _, port := range ports {
			if _, through := made.throughSidecar(port); through && made.url == "" {
				made.url = urlOf(port)
			}
		}
	}
	text = fmt.Appendf(nil, insideLayout, t.Service, o.command(), t.Port, program, o.Folder, made.Admin())
	return &Override{Text: text, Forms: map[string]Form{t.Service: Joined}, URLs: []string{made.url}}, nil
}

// program is the name of the service, and of the volume, with the program of the sidecar.
const program = "outrider-program"

const insideLayout = `# %[1]s runs its app through an Outrider sidecar in the same container. Compose reads this
# file after the compose file next to it. To detach, delete it and run: %[2]s up -d --remove-orphans

services:
  # Copies the binary into a volume, so that the %[1]s image needs no change. Alternatively, put
  # COPY --from=outrider /outrider /outrider into its Dockerfile.
  %[4]s:
    image: ${OUTRIDER_IMAGE:-outrider}
    command: [copy, /var/lib/outrider]
    volumes: ["%[4]s:/var/lib/outrider"]
    network_mode: none
    healthcheck: { disable: true }

  %[1]s:
    # The sidecar listens on %[3]d. The app gets another port as PORT and has to listen there.
    entrypoint: [/outrider/outrider]
    command: [run, -c, /etc/outrider/outrider.yaml] # the app's command is in this file
    volumes:
      - "%[4]s:/outrider:ro"
      - "%[5]s/%[1]s:/etc/outrider:ro"
    ports: ["%[6]s"] # the dashboard
    healthcheck:
      test: [CMD, /outrider/outrider, healthcheck]
      interval: 5s
    depends_on:
      %[4]s: { condition: service_completed_successfully }

volumes:
  %[4]s:
`
