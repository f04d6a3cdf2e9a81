// The command shop sells tea. It numbers its orders in Redis, pays with a third-party service, and knows
// nothing of the sidecar.
package main

import (
	"bytes"
	"encoding/json"
	"log"
	"net/http"
	"os"
	"time"
)

type order struct {
	Item string `json:"item"`
	Card string `json:"card"`
}

func main() {
	http.HandleFunc("POST /checkout", checkout)
	log.Fatal(http.ListenAndServe(":3000", nil))
}

// checkout pays for an order. The client gets 503 if Redis or the payments service fails, and 504 if the
// payment takes longer than a second.
func checkout(w http.ResponseWriter, r *http.Request) {
	price := map[string]int{"tea": 420, "cup": 1200}
	var o order
	if err := json.NewDecoder(r.Body).Decode(&o); err != nil || price[o.Item] == 0 {
		http.Error(w, "there is no such item", http.StatusBadRequest)
		return
	}
	number, err := nextOrderNumber()
	if err != nil {
		http.Error(w, "orders are not possible now", http.StatusServiceUnavailable)
		return
	}
	charge, _ := json.Marshal(map[string]any{"amount": price[o.Item], "currency": "eur", "card": o.Card})
	request, err := http.NewRequestWithContext(r.Context(), http.MethodPost, "https://api.payments.example/charges", bytes.NewReader(charge))
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+os.Getenv("PAYMENTS_KEY"))
	request.Header.Set("X-Test", r.Header.Get("X-Test")) // so that each test can have its own failures

	client := http.Client{Timeout: time.Second}
	response, err := client.Do(request)
	if err != nil {
		http.Error(w, "the payment takes too long", http.StatusGatewayTimeout)
		return
	}
	defer response.Body.Close()
	var paid struct{ ID string }
	switch err := json.NewDecoder(response.Body).Decode(&paid); {
	case response.StatusCode == http.StatusPaymentRequired:
		http.Error(w, "the card was declined", http.StatusPaymentRequired)
	case err != nil || response.StatusCode != http.StatusCreated:
		http.Error(w, "payments are not possible now", http.StatusServiceUnavailable)
	default:
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"order": number, "paid": paid.ID})
	}
}
