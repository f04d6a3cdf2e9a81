//go:build !linux

package main

import "time"

// alarm lets the benchmark compile on other systems.
type alarm struct{}

func newAlarm() (alarm, error) { return alarm{}, nil }

func (alarm) sleepUntil(t time.Time) error {
	time.Sleep(time.Until(t))
	return nil
}

func (alarm) close() {}
