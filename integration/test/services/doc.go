// Package services tests calls between real sidecars while their replicas start, stop and die.
package services
