package main

import (
	"fmt"
	"net"
	"os"
	"time"
)

// nextOrderNumber increments a counter in Redis, within a second. The shop sends only this command, so
// it needs no library.
func nextOrderNumber() (number int, err error) {
	deadline := time.Now().Add(time.Second)
	redis, err := (&net.Dialer{Deadline: deadline}).Dial("tcp", os.Getenv("REDIS_ADDRESS"))
	if err != nil {
		return 0, err
	}
	defer redis.Close()
	_ = redis.SetDeadline(deadline)
	if _, err := fmt.Fprint(redis, "INCR orders\r\n"); err != nil {
		return 0, err
	}
	_, err = fmt.Fscanf(redis, ":%d\n", &number)
	return number, err
}
