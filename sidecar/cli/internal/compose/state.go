package compose

import "slices"

// The functions of this file give each sidecar a state_dir. It is set by a variable, so that commands on the host,
// and an outrider.yaml that stays, need no such path.

const (
	stateVariable = "OUTRIDER_STATE_DIR"
	// stateFolder is a mount point that the sidecar's image gives to its user.
	stateFolder = "/var/lib/outrider"
	// appStateFolder is the mount point in the container of an app.
	appStateFolder = "/outrider-state"
	// stateService makes the volumes for those containers writable.
	stateService = "outrider-state"
)

// keepState lets a separate sidecar use its volume, unless its configuration names another folder.
func (m *plan) keepState(kept configuration) {
	if kept.get("state_dir") == nil {
		m.useStateVolume()
	}
}

func (m *plan) useStateVolume() {
	if setting := stateVariable + "=" + stateFolder; !slices.Contains(m.sidecarVariables, setting) {
		m.sidecarVariables = append(m.sidecarVariables, setting)
	}
}

// keepState gives each container of the service a folder in its volume, unless the project names another.
func (r *process) keepState() {
	if _, isSet := r.variables.lookup(stateVariable); !isSet && r.kept.get("state_dir") == nil {
		r.setVariable(stateVariable, appStateFolder+"/*")
	}
}

// stateVolume returns the name of the volume for the sidecars in the containers of a service. Each service has its
// own, so that no app can replace the stored script of another.
func stateVolume(service string) string { return service + "-outrider-state" }

// stateProvider returns the provider for the volumes of these services. A new volume belongs to root, and an app may
// run as any user. Its command names no service, so that a second override file can add volumes.
func stateProvider(services ...string) provider {
	v := provider{
		name: stateService, command: []string{"share", appStateFolder}, isRoot: true,
		comment: "Lets the users of the apps write to the volumes in which their sidecars keep rollbacks and the last good script.",
	}
	for _, service := range services {
		v.fills = v.fills.with(stateVolume(service), appStateFolder+"/"+service)
	}
	return v
}
