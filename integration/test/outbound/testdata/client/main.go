// The command client prints all pages of a catalog, and its report.
package main

import (
	"io"
	"log"
	"net/http"
	"os"
	"strings"
)

func main() {
	for url := os.Args[1] + "/old"; url != ""; {
		url, _, _ = strings.Cut(strings.TrimPrefix(show(url).Get("Link"), "<"), ">")
	}
	show(os.Args[1] + "/report")
}

func show(url string) http.Header {
	response, err := http.Get(url)
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()
	if _, err := io.Copy(os.Stdout, response.Body); err != nil {
		log.Fatal(err)
	}
	return response.Header
}
