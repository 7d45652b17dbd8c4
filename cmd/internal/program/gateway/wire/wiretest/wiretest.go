// Package wiretest reads the requests that were captured from real agent programs.
package wiretest

import (
	"encoding/json"
	"net/http"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/testkit/goldens"
	"focus/rollout"
)

// Programs names the files of captures.
var Programs = []string{
	"anthropic-python", "claude-code", "claude-code-compaction", "claude-code-subagents", "codex", "codex-compaction",
	"langchain", "mini-swe-agent", "openai-agents", "openai-python", "pydantic-ai", "smolagents",
}

// Capture is one request.
type Capture struct {
	Path   string
	Header http.Header
	Body   []byte
	// Reply is what the program was sent. It is nil if that was an error.
	Reply *wire.Reply
	// Continues is the position of the earlier capture whose reply is the last one in this request's history, or -1.
	Continues int
	// Tolerated names what the program changed in the replies of its history.
	Tolerated []string
}

type stored struct {
	Path     string
	Headers  map[string]string
	AsBefore []string `json:"as_before"`
	Body     map[string]json.RawMessage
	Reply    *struct {
		Reasoning, Text string
		Calls           []struct{ ID, Name, Arguments string }
	}
	Continues *int
	Tolerated []string
}

// Captures returns the requests of a program. It skips the test without the outside data.
func Captures(t testing.TB, program string) []Capture {
	t.Helper()
	data, err := os.ReadFile(goldens.Path(t, "gateway", program+".json"))
	require.NoError(t, err)
	var file struct{ Requests []stored }
	require.NoError(t, json.Unmarshal(data, &file))
	var captures []Capture
	latest := map[[2]string]json.RawMessage{}
	for _, r := range file.Requests {
		for _, key := range r.AsBefore {
			r.Body[key] = latest[[2]string{r.Path, key}]
		}
		for key, value := range r.Body {
			latest[[2]string{r.Path, key}] = value
		}
		c := Capture{Path: r.Path, Header: http.Header{}, Continues: -1, Tolerated: r.Tolerated}
		c.Body, err = json.Marshal(r.Body)
		require.NoError(t, err)
		for name, value := range r.Headers {
			c.Header.Set(name, value)
		}
		if r.Continues != nil {
			c.Continues = *r.Continues
		}
		if r.Reply != nil {
			c.Reply = &wire.Reply{Reasoning: r.Reply.Reasoning, Text: r.Reply.Text}
			for _, call := range r.Reply.Calls {
				c.Reply.Calls = append(c.Reply.Calls, rollout.ToolCall{ID: call.ID, Name: call.Name, Arguments: []byte(call.Arguments)})
			}
		}
		captures = append(captures, c)
	}
	return captures
}
