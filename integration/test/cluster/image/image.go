// Package image writes container images that hold only static programs, without a builder or registry.
package image

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
)

// Config holds the instructions of a Dockerfile that describe how the container runs.
type Config struct {
	User       string
	WorkingDir string
	Env        []string
	Entrypoint []string
	Cmd        []string
}

// Image is an image of one layer.
type Image struct {
	Name     string // with its tag
	Config   Config
	Programs map[string]string // files of this machine, by their name in the image's root folder
}

// Save writes the image to a file, in the format of docker save.
func (i Image) Save(file string) error {
	layer, err := i.layer()
	if err != nil {
		return fmt.Errorf("image %s: %w", i.Name, err)
	}
	config, err := json.Marshal(map[string]any{
		"os": "linux", "architecture": runtime.GOARCH, "config": i.Config,
		"rootfs": map[string]any{"type": "layers", "diff_ids": []string{fmt.Sprintf("sha256:%x", sha256.Sum256(layer))}},
	})
	if err != nil {
		return err
	}
	manifest, err := json.Marshal([]map[string]any{{"Config": "config.json", "RepoTags": []string{i.Name}, "Layers": []string{"layer.tar"}}})
	if err != nil {
		return err
	}
	whole, err := archive(map[string][]byte{"manifest.json": manifest, "config.json": config, "layer.tar": layer})
	if err != nil {
		return err
	}
	return os.WriteFile(file, whole, 0o600)
}

func (i Image) layer() ([]byte, error) {
	files := map[string][]byte{}
	for name, source := range i.Programs {
		content, err := os.ReadFile(source)
		if err != nil {
			return nil, err
		}
		files[name] = content
	}
	return archive(files)
}

func archive(files map[string][]byte) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(files[name]))}); err != nil {
			return nil, err
		}
		if _, err := w.Write(files[name]); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return out.Bytes(), err
}
