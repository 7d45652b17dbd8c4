package wire_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/program/gateway/wire"
)

// header returns a header from names and values in turn.
func header(pairs ...string) http.Header {
	h := http.Header{}
	for pair := range slices.Chunk(pairs, 2) {
		h.Set(pair[0], pair[1])
	}
	return h
}

func TestWhatAHeaderSaysAboutARequest(t *testing.T) {
	const codex = "X-Codex-Turn-Metadata"
	type facts struct {
		agent, parent, idempotencyKey string
		retry, compaction             bool
	}
	for _, c := range []struct {
		name   string
		header http.Header
		want   facts
	}{
		{"the first attempt of an SDK", header("X-Stainless-Retry-Count", "0"), facts{}},
		{"its second attempt", header("X-Stainless-Retry-Count", "1", "Idempotency-Key", "k"), facts{retry: true, idempotencyKey: "k"}},
		{"a subagent of Claude Code", header("X-Claude-Code-Agent-Id", "a", "X-Claude-Code-Parent-Agent-Id", "b"), facts{agent: "a", parent: "b"}},
		{"names become printable", header("X-Claude-Code-Agent-Id", "a ~\té", "X-Claude-Code-Parent-Agent-Id", "\x7f"), facts{agent: "a ~??", parent: "?"}},
		{"names become short", header("X-Claude-Code-Agent-Id", strings.Repeat("a", 100)), facts{agent: strings.Repeat("a", 80)}},
		{"the main agent of Codex", header(codex, `{"agent_name": "/root", "thread_id": "t", "request_kind": "turn"}`), facts{}},
		{"a subagent of Codex", header(codex, `{"agent_name": "/root/a", "thread_id": "t", "parent_thread_id": "p"}`), facts{agent: "/root/a"}},
		{"a thread of Codex with a parent", header(codex, `{"thread_id": "t", "parent_thread_id": "p"}`), facts{agent: "t"}},
		{"a thread of Codex that is marked as a subagent", header(codex, `{"thread_id": "t"}`, "X-Openai-Subagent", "review"), facts{agent: "t"}},
		{"a compaction stays with the main agent", header(codex, `{"thread_id": "t", "request_kind": "compaction"}`, "X-Openai-Subagent", "compact"), facts{compaction: true}},
	} {
		t.Run(c.name, func(t *testing.T) {
			req, err := wire.Parse(wire.Responses, []byte(`{"input": "U"}`), c.header)
			require.NoError(t, err)
			assert.Equal(t, c.want, facts{req.Agent, req.Parent, req.IdempotencyKey, req.Retry, req.Compaction})
		})
	}
}

func TestKey(t *testing.T) {
	for _, c := range []struct {
		name   string
		header http.Header
	}{
		{"OpenAI", header("Authorization", "Bearer key")},
		{"Anthropic", header("X-Api-Key", "key")},
		{"Azure", header("Api-Key", "key")},
		{"beside another scheme", header("Authorization", "Basic other", "X-Api-Key", "key")},
		{"beside an empty token", header("Authorization", "Bearer", "X-Api-Key", "key")},
	} {
		t.Run(c.name, func(t *testing.T) { assert.Equal(t, "key", wire.Key(c.header)) })
	}
}
