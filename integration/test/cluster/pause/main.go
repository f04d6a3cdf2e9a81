// Pause holds the namespaces of a pod until it is stopped. With a file as its argument, it saves
// an image of itself there instead, under the name in node/config/containerd.toml.
package main

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"outrider/integration/test/cluster/image"
)

func main() {
	if len(os.Args) < 2 {
		stop := make(chan os.Signal, 1)
		signal.Notify(stop, syscall.SIGTERM)
		<-stop
		return
	}
	self := image.Image{
		Name:     "registry.example/pause:1",
		Config:   image.Config{User: "65535", Entrypoint: []string{"/pause"}},
		Programs: map[string]string{"pause": "/proc/self/exe"},
	}
	if err := self.Save(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "pause:", err)
		os.Exit(1)
	}
}
