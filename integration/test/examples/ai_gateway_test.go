package examples

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	openai "github.com/sashabaranov/go-openai"
)

// abort is the status with which a provider closes the connection instead of responding.
const abort = -1

// serveProvider runs a provider that streams its name and the prompt, or fails with the status in failure.
func serveProvider(t *testing.T, name string, failure *atomic.Int64) string {
	t.Helper()
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer key-of-"+name || strings.Contains(fmt.Sprint(r.Header), "of-the-client") {
			t.Errorf("provider %s got the credentials of another: %v", name, r.Header)
		}
		var request openai.ChatCompletionRequest
		switch err := json.NewDecoder(r.Body).Decode(&request); {
		case err != nil:
			t.Errorf("provider %s: %v", name, err)
		case failure.Load() == abort:
			panic(http.ErrAbortHandler)
		case failure.Load() != 0:
			w.WriteHeader(int(failure.Load()))
		default:
			w.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprintf(w, "data: {\"choices\":[{\"delta\":{\"content\":%q}}]}\n\ndata: [DONE]\n\n", name+": "+request.Messages[0].Content)
		}
	})
}

func TestEachAIProviderGetsOnlyItsOwnKey(t *testing.T) {
	var failure atomic.Int64
	settings := openai.DefaultConfig("key-of-the-client")
	settings.OrgID = "organization-of-the-client"
	settings.BaseURL = start(t, "ai-gateway.ts", twoClusters(serveProvider(t, "one", new(atomic.Int64)), serveProvider(t, "two", &failure))) + "/v1"
	client := openai.NewClientWithConfig(settings)
	for _, c := range []struct {
		model   string
		failure int64
		want    string
	}{
		{"llama-4", 0, "one"}, {"qwen-3", 0, "two"},
		{"qwen-3", http.StatusTooManyRequests, "one"}, {"qwen-3", http.StatusInternalServerError, "one"}, {"qwen-3", abort, "one"},
	} {
		failure.Store(c.failure)
		stream, err := client.CreateChatCompletionStream(t.Context(), openai.ChatCompletionRequest{
			Model: c.model, Messages: []openai.ChatCompletionMessage{{Role: "user", Content: "hello"}},
		})
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		if part, err := stream.Recv(); err != nil || part.Choices[0].Delta.Content != c.want+": hello" {
			t.Errorf("%+v: got %+v, %v", c, part, err)
		}
		_ = stream.Close()
	}
}
