package wire

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/text/shorten"
)

// readHeader reads what a program says in the HTTP header: which agent asks, and whether the request is a retry or a
// compaction. Codex also puts its metadata into the body, and that copy counts if there is one.
func (r *Request) readHeader(h http.Header, codexMetadataInBody string) {
	r.Retry = IsRetry(h)
	r.IdempotencyKey = h.Get("Idempotency-Key")
	r.AgentHeader = strings.ToValidUTF8(h.Get("X-Focus-Agent"), "\uFFFD")
	// Claude Code 2.1.349 sends these only with the requests of subagents.
	r.Agent = h.Get("X-Claude-Code-Agent-Id")
	r.Parent = h.Get("X-Claude-Code-Parent-Agent-Id")
	if metadata := cmp.Or(codexMetadataInBody, h.Get("X-Codex-Turn-Metadata")); metadata != "" {
		r.readCodexMetadata(gjson.Parse(metadata).Map(), h)
	}
	r.Agent = printableName(r.Agent)
	r.Parent = printableName(r.Parent)
}

// IsRetry reports whether the program's SDK says that it has sent a request before.
func IsRetry(h http.Header) bool {
	// _base_client.py of openai 3.69.1 and of anthropic 2.22.0 sends 0 with the first attempt.
	retries, _ := strconv.Atoi(h.Get("X-Stainless-Retry-Count"))
	return retries > 0
}

// maxAgentName is the most bytes of [Request.Name]. A model name can be a long path.
const maxAgentName = 256

// Name returns the name of the agent that asks: its header X-Focus-Agent, or else its model name. Rewards score
// agents by it. The id of a subagent is no such name, because Claude Code makes new ones in each rollout.
func (r *Request) Name() string {
	return shorten.Prefix(cmp.Or(r.AgentHeader, r.Model, "policy"), maxAgentName)
}

// SameAgent reports whether two requests have the same name, and are of the same subagent or of none.
func (r *Request) SameAgent(other *Request) bool {
	return r.Agent == other.Agent && r.Name() == other.Name()
}

// codexMainAgent is the agent_name of the main agent of Codex.
const codexMainAgent = "/root"

// readCodexMetadata reads the turn metadata of Codex 0.177.3.
func (r *Request) readCodexMetadata(metadata fields, h http.Header) {
	r.Compaction = metadata["request_kind"].Str == "compaction"
	if name := metadata["agent_name"].Str; name != "" && name != codexMainAgent {
		r.Agent = name
		return
	}
	// A subagent without a name is known by its thread. A compaction must stay with the agent whose conversation
	// it summarizes, so the header alone does not make it a subagent.
	hasParent := metadata["parent_thread_id"].Str != ""
	hasSubagentHeader := h.Get("X-Openai-Subagent") != ""
	if hasParent || hasSubagentHeader && !r.Compaction {
		r.Agent = metadata["thread_id"].Str
	}
}

// maxNameLength is the most bytes of a name that a program chooses.
const maxNameLength = 80

// printableName shortens a name that a program chose, and replaces all but printable ASCII. So the name can stand in a
// run's summary or in a column.
func printableName(name string) string {
	name = name[:min(len(name), maxNameLength)]
	return strings.Clone(strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, name))
}
