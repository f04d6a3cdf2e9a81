// The command payments stands for a third-party service: it needs a key, and declines the card 4000.
// `payments certificate` creates its certificate.
package main

import (
	"crypto/rand"
	"encoding/json"
	"log"
	"net/http"
	"os"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == "certificate" {
		if err := createCertificate(); err != nil {
			log.Fatal(err)
		}
		return
	}
	http.HandleFunc("POST /charges", charge)
	log.Fatal(http.ListenAndServeTLS(":443", certificateFile, keyFile, nil))
}

func charge(w http.ResponseWriter, r *http.Request) {
	var c struct {
		Amount int
		Card   string
	}
	w.Header().Set("Content-Type", "application/json")
	answer := map[string]any{}
	switch err := json.NewDecoder(r.Body).Decode(&c); {
	case r.Header.Get("Authorization") == "Bearer ":
		w.WriteHeader(http.StatusUnauthorized)
	case err != nil:
		w.WriteHeader(http.StatusBadRequest)
	case c.Card == "4000":
		w.WriteHeader(http.StatusPaymentRequired)
		answer["error"] = "card_declined"
	default:
		w.WriteHeader(http.StatusCreated)
		answer = map[string]any{"id": "ch_" + rand.Text()[:10], "amount": c.Amount, "client_secret": rand.Text()}
	}
	_ = json.NewEncoder(w).Encode(answer)
}
