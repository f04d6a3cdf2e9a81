package compose

const (
	// keyFolder is the mount point of the gossip key. It is at the top, so that no mount of a project covers it.
	keyFolder = "/outrider-key"
	keyFile   = "/gossip.key"
	// keyGroup is the group of the sidecar's image, which may read the key.
	keyGroup = "65532"
)

func keyProvider(folder string) provider {
	return fileProvider("outrider-key", folder, []string{"keygen", "--group-readable", "--if-absent", stateFolder + keyFile}, "Creates the gossip key of all sidecars, once.")
}
