//go:build integration && linux

package memory

import (
	"context"
	"flag"
	"log"
	"os"
	"testing"
	"time"

	"outrider/integration/testkit/testcache"
)

const (
	roleVariable  = "MEMORY_TEST_ROLE" // unset on the host
	argumentsFile = "/arguments"       // the host's flags, one on each line
	passed        = "the tests in the virtual machine have passed"
)

func TestMain(m *testing.M) {
	testcache.Disable()
	switch os.Getenv(roleVariable) {
	case "guest":
		runGuest(m)
	case "app":
		runApp()
	default:
		flag.Parse()
		ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
		defer cancel()
		if err := runMachine(ctx); err != nil {
			log.Fatal(err)
		}
	}
}
