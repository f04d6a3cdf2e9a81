// Stock answers with its name and the checksum of the request's body. It fails for the path /broken.
//
//	stock serve | check
package main

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"net/http"
	"os"
)

func main() {
	switch os.Args[len(os.Args)-1] {
	case "serve":
		log.Fatal(http.ListenAndServe(":"+cmp.Or(os.Getenv("PORT"), "9000"), http.HandlerFunc(serve)))
	case "check":
		response, err := http.Get("http://localhost:9000/")
		if err != nil || response.StatusCode != http.StatusOK {
			log.Fatal("not healthy: ", response, err)
		}
	default:
		log.Fatal("usage: stock serve | check")
	}
}

func serve(w http.ResponseWriter, r *http.Request) {
	fmt.Println(r.Method, r.URL)
	sum := crc32.NewIEEE()
	if _, err := io.Copy(sum, r.Body); err != nil || r.URL.Path == "/broken" {
		http.Error(w, "stock cannot answer", http.StatusInternalServerError)
		return
	}
	name, _ := os.Hostname()
	fmt.Fprintf(w, "stock %s checksum %08x\n", name, sum.Sum32())
}
