//go:build !race && !portable

package stream

func raceRead([]byte) {}

func raceWrote([]byte) {}
