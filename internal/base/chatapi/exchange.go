package chatapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"

	openai "github.com/sashabaranov/go-openai"
)

// maxAnswer is the largest accepted answer, in bytes.
const maxAnswer = 16 << 20

// exchange carries one request of go-openai. It adds fields to the request, and keeps the headers
// and the body of the answer, of which the library drops parts.
type exchange struct {
	client *Client
	fields map[string]any

	status int // 0 without a complete answer
	header http.Header
	body   []byte
}

func (x *exchange) api() *openai.Client {
	c := openai.DefaultConfig(x.client.key)
	c.BaseURL = x.client.Name
	c.HTTPClient = x
	return openai.NewClientWithConfig(c)
}

// Do implements [openai.HTTPDoer].
func (x *exchange) Do(r *http.Request) (*http.Response, error) {
	r.URL.User, r.URL.RawQuery = x.client.url.User, x.client.url.RawQuery
	if x.fields != nil {
		body, err := x.complete(r.Body)
		if err != nil {
			return nil, err
		}
		r.Body, r.ContentLength, r.GetBody = io.NopCloser(bytes.NewReader(body)), int64(len(body)), nil
	}
	response, err := x.client.http.Do(r)
	if err != nil {
		return nil, errors.Unwrap(err) // without the address, which can have secrets
	}
	x.body, err = io.ReadAll(io.LimitReader(response.Body, maxAnswer+1))
	if len(x.body) > maxAnswer {
		err = errors.New("the answer is longer than 16 MiB")
	}
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return nil, err
	}
	x.status, x.header, response.Body = response.StatusCode, response.Header, io.NopCloser(bytes.NewReader(x.body))
	return response, nil
}

func (x *exchange) complete(body io.Reader) ([]byte, error) {
	var request struct {
		Model    string
		Messages []map[string]any
	}
	if err := json.NewDecoder(body).Decode(&request); err != nil {
		return nil, err
	}
	for _, m := range request.Messages {
		if m["content"] == nil && m["tool_calls"] == nil {
			m["content"] = "" // APIs refuse a message without it, such as the empty result of a tool
		}
		if text, ok := m["reasoning_content"]; ok && x.client.shortReasoning.Load() {
			m["reasoning"] = text
			delete(m, "reasoning_content")
		}
	}
	x.fields["model"], x.fields["messages"] = request.Model, request.Messages
	maps.DeleteFunc(x.fields, func(_ string, v any) bool { return v == nil })
	return json.Marshal(x.fields)
}
