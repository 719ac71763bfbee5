// An application on opensearch-go with the options of docs/guide/clients.md and no retries of its own.
// It takes RECORD URL URL and the environment of failover.py, and writes until it is ended.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/opensearch-project/opensearch-go/v4"
	"github.com/opensearch-project/opensearch-go/v4/opensearchapi"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	record := must(os.OpenFile(os.Args[1], os.O_APPEND|os.O_WRONLY, 0))
	client := must(opensearchapi.NewClient(opensearchapi.Config{Client: opensearch.Config{
		Addresses:            os.Args[2:],
		CACert:               must(os.ReadFile(os.Getenv("APP_CA"))),
		Username:             os.Getenv("APP_USER"),
		Password:             os.Getenv("APP_PASSWORD"),
		RequestTimeout:       10 * time.Second,
		EnableRetryOnTimeout: true,
	}}))
	for number := 0; ; number++ {
		id := strconv.Itoa(number)
		body := strings.NewReader(fmt.Sprintf(`{"id": %q}`, id))
		must(client.Index(context.Background(), opensearchapi.IndexReq{Index: "shop-go", DocumentID: id, Body: body}))
		must(fmt.Fprintln(record, id))
		time.Sleep(100 * time.Millisecond)
	}
}
