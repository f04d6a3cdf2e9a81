package input

import (
	"encoding/json"
	"fmt"
	"net/http"
)

// SimulatedAnswers returns a function that answers ctx.ask for tests and explanations. A cluster gives its reply,
// which is JSON as in [Answered]. Without one, the status is 200, or 503 if the cluster is down. clusters may be nil.
func SimulatedAnswers(replies map[string]string, clusters Clusters) func(Question) string {
	return func(q Question) string {
		answer := replies[q.Cluster]
		if answer == "" {
			answer = defaultAnswer(q.Cluster, clusters)
		}
		if q.Method == http.MethodHead {
			return withoutBody(answer)
		}
		return answer
	}
}

func defaultAnswer(cluster string, clusters Clusters) string {
	if clusters == nil || !isDown(cluster, clusters) {
		return NewAnswer(http.StatusOK, nil, nil)
	}
	_, total, _ := clusters.Health(cluster)
	text, _ := json.Marshal(fmt.Sprintf("outrider: 503 cluster %s has no usable backend (0 of %d)\n", cluster, total)) // cannot fail for a string
	return `{"status":503,"headers":{"content-type":"text/plain; charset=utf-8"},"text":` + string(text) + "}"
}

// isDown reports whether a cluster has no usable backend. A simulated service has no backends even while it is up.
func isDown(cluster string, clusters Clusters) bool {
	healthy, _, _ := clusters.Health(cluster)
	simulated, ok := clusters.(interface {
		IsDown(cluster, backend string) bool
	})
	return healthy == 0 && (!ok || simulated.IsDown(cluster, ""))
}

func withoutBody(answer string) string {
	var head struct {
		Status  int             `json:"status"`
		Headers json.RawMessage `json:"headers,omitempty"`
	}
	if json.Unmarshal([]byte(answer), &head) != nil {
		return answer
	}
	text, _ := json.Marshal(head) // cannot fail for what was JSON
	return string(text)
}
