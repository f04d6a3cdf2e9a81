//go:build !linux

package folder

func openWithoutLinks(string) (fd int, ok bool) { return 0, false }
