//go:build !linux

package procs

func readCoreTimes() coreTimes { return coreTimes{} }
