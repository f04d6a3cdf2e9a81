package routing

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"

	"outrider/scripting"
	"outrider/sidecar/proxy"
)

// ask implements scripting.Options.Ask. The request remembers the answer for other versions of the script.
func (v *clusterView) ask(r scripting.LiveRequest, q scripting.Question) (answer string, refused *scripting.Respond) {
	request, ok := r.(scriptRequest)
	to := v.find(q.Cluster)
	if !ok || to == nil {
		return "", nil
	}
	raw, err := request.Request.Ask(to.Cluster, proxy.Question{Method: q.Method, Target: q.Path, Header: q.Headers, Body: q.Body, Reading: q.Reading})
	if err != nil {
		return "", refusal(err)
	}
	status, answer := readAnswer(raw, q.Method)
	to.CountQuestion(status < http.StatusInternalServerError)
	memo := request.memo()
	memo.answered = append(memo.answered, scripting.Answered{Question: q, Answer: answer})
	request.SetMemo(memo)
	return answer, nil
}

// readAnswer converts a response to the value of ctx.ask. One that is not complete counts as none. It overwrites raw.
func readAnswer(raw []byte, method string) (status int, answer string) {
	response, err := readFinalResponse(bufio.NewReader(bytes.NewReader(raw)), method)
	if err != nil {
		return noAnswer()
	}
	defer func() { _ = response.Body.Close() }()
	body, err := readInPlace(response.Body, raw)
	if err != nil {
		return noAnswer()
	}
	return response.StatusCode, scripting.NewAnswerWithBody(response.StatusCode, response.Header, body)
}

// readInPlace moves a body to the start of the message from which it is read. It is shorter than that, and so
// overwrites only what has been read.
func readInPlace(body io.Reader, message []byte) ([]byte, error) {
	for size := 0; ; {
		n, err := body.Read(message[size:])
		if size += n; errors.Is(err, io.EOF) {
			return message[:size], nil
		} else if err != nil {
			return nil, err
		}
	}
}

// readFinalResponse skips interim responses, such as 103 Early Hints.
func readFinalResponse(from *bufio.Reader, method string) (*http.Response, error) {
	for {
		response, err := http.ReadResponse(from, &http.Request{Method: method})
		if err != nil || response.StatusCode >= http.StatusOK {
			return response, err
		}
		_ = response.Body.Close()
	}
}

func noAnswer() (status int, answer string) {
	return http.StatusBadGateway, scripting.NewAnswerWithBody(http.StatusBadGateway, nil, nil)
}
