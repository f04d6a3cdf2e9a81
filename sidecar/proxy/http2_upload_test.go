package proxy_test

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"outrider/sidecar/proxy"
	"outrider/sidecar/summary"
)

// uploadDuringPause sends a hundred photos on each connection to a sidecar with the memory of a container of 64 MiB,
// which reads none of them for four seconds. It returns the number that arrived, and the faults of the others.
func uploadDuringPause(t *testing.T, connections int) (arrived int, faults []string) {
	var mu sync.Mutex // guards the results
	sc := newSidecar(t, at(serving(t, reportLength)), buffering, onDisk(t.TempDir(), 1<<30), func(s *setup) {
		s.settings.Limits.Memory = 16 << 20
		s.settings.OnDone = func(_ *proxy.Request, done *summary.Request) {
			mu.Lock()
			defer mu.Unlock()
			if done.Err != nil {
				faults = append(faults, done.Err.Error())
			}
		}
	})
	resume := time.Now().Add(4 * time.Second)
	sc.reroute(asked{route: func(r *proxy.Request) proxy.Decision {
		if r.Method() == http.MethodPut {
			<-time.After(time.Until(resume))
		}
		return proxy.Decision{Cluster: sc.cluster}
	}})
	var uploads sync.WaitGroup
	for range connections {
		client := newHTTP2Client(t)
		ask2(t, client, newRequest2(t, http.MethodGet, "http://"+sc.addr, nil))
		for range 100 {
			uploads.Go(func() {
				r, err := client.Do(newRequest2(t, http.MethodPut, "http://"+sc.addr, withLength(150_000)))
				if err != nil {
					return
				}
				defer r.Body.Close()
				body, _ := io.ReadAll(r.Body)
				mu.Lock()
				defer mu.Unlock()
				if string(body) == "read 150000 of 150000." {
					arrived++
				}
			})
		}
	}
	uploads.Wait()
	<-time.After(time.Second)
	mu.Lock()
	defer mu.Unlock()
	return arrived, faults
}

func TestTwoHundredUploadsOverHTTP2WaitOutAPauseIn64MiB(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		if arrived, faults := uploadDuringPause(t, 2); arrived != 200 {
			t.Errorf("%d have arrived; %.300q", arrived, faults)
		}
	})
}

func TestAStreamThatIsResetForLackOfMemoryDoesNotBlameItsClient(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		_, faults := uploadDuringPause(t, 4)
		if all := strings.Join(faults, "\n"); !strings.Contains(all, "no memory for its data (limits.buffers)") || strings.Contains(all, "the client is gone") {
			t.Errorf("the faults are %.500s", all)
		}
	})
}

func TestABodyOverHTTP2GoesToTheDiskWhileMemoryIsShort(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc, status := pauseUploads(t, 15), make(chan int)
		before := sc.BufferedOnDisk()
		rest, more := io.Pipe()
		go func() { status <- statusOfUpload(t, newHTTP2Client(t), sc, io.MultiReader(withLength(50_000), rest)) }()
		if <-time.After(time.Second); sc.BufferedOnDisk() < before+40_000 {
			t.Errorf("%d of its bytes are on disk", sc.BufferedOnDisk()-before)
		}
		if _ = more.Close(); <-status != http.StatusOK {
			t.Error("it has not arrived")
		}
	})
}
