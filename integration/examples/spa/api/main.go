// The API of the example keeps notes in memory. It leaves files, compression and the limit on request
// bodies to the sidecar.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
)

func main() {
	all := &notes{texts: []string{}}
	http.HandleFunc("GET /api/notes", all.list)
	http.HandleFunc("POST /api/notes", all.add)
	fmt.Fprintln(os.Stderr, http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), nil))
	os.Exit(1)
}

type notes struct {
	mu    sync.Mutex // guards texts
	texts []string   // only appended to
}

func (n *notes) list(w http.ResponseWriter, _ *http.Request) {
	n.mu.Lock()
	texts := n.texts
	n.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(texts) // fails only if the client has left
}

func (n *notes) add(w http.ResponseWriter, r *http.Request) {
	text, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.texts = append(n.texts, string(text))
	w.WriteHeader(http.StatusCreated)
}
