//go:build !linux || portable

package stream

import "time"

func resetIfVanished(_ int, limit time.Duration) time.Duration { return limit }
