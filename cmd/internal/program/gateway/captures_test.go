package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/program/gateway/wire"
	"focus/cmd/internal/program/gateway/wire/wiretest"
	"focus/internal/batch/tally"
)

// rowsOfCaptures has the rows of the captures that hold one run of one program.
var rowsOfCaptures = map[string][]row{
	"claude-code":            {mainRow(3)},
	"codex":                  {mainRow(3)},
	"mini-swe-agent":         {mainRow(3), mainRow(1)},
	"claude-code-compaction": {mainRow(2), foldRow, mainRow(2)},
	"codex-compaction":       {mainRow(1), foldRow, mainRow(1)},
	"claude-code-subagents":  {mainRow(4), subagentRow("a596e9f94d0947714", 3), subagentRow("ac79d4cd134512463", 3)},
}

func TestCapturesContinueTheirTurns(t *testing.T) {
	for _, program := range wiretest.Programs {
		t.Run(program, func(t *testing.T) {
			captures := wiretest.Captures(t, program)
			r := open(t)
			turnOfRequest := map[int]*turn{}
			// callIDs has pairs: the id of a call in the capture, and the id that the gateway gave it.
			var callIDs []string
			for i, c := range captures {
				if c.Reply == nil {
					continue
				}
				r.willSay(sampledText(c.Reply))
				request := strings.NewReplacer(callIDs...).Replace(string(c.Body))
				path := strings.TrimPrefix(c.Path, "/s/abc")
				status, answer := post(t.Context(), r.session, path, []byte(request), agentHeaders(c.Header)...)
				require.Equal(t, http.StatusOK, status, answer)

				last := r.session.scheduler.forest.turns[len(r.session.scheduler.forest.turns)-1]
				turnOfRequest[i] = last
				for k, call := range c.Reply.Calls {
					callIDs = append(callIDs, `"`+call.ID+`"`, `"`+wire.CallID(last.id, k)+`"`)
				}
				anchor := last.anchor
				if program == "pydantic-ai" && i == 4 {
					c.Continues = 3 // the reasoning comes back as <think> text, which the capture takes for a change
				}
				if last.outcome == outcomeExtended {
					anchor = nil // the captures name only replies that are unchanged
				}
				require.True(t, turnOfRequest[c.Continues] == anchor, "request %d continues %d; its history is %s", i, c.Continues, last.outcome)
			}
			f := r.end()
			requireWritable(t, buildRows(t, f.State))
			if want, ok := rowsOfCaptures[program]; ok {
				require.Equal(t, want, f.rows())
			}
			if replies := map[string]int{"claude-code-compaction": 4, "codex-compaction": 2, "claude-code-subagents": 4}[program]; replies > 0 {
				requireEachCallHasItsResult(t, f.Episode(), replies)
			}
			require.Equal(t, program == "smolagents", tally.Tally{Gateway: f.Counts}.Misfit() != "", f.Counts)
		})
	}
}

// sampledText returns what the model must sample for a reply.
func sampledText(reply *wire.Reply) string {
	text := reply.Text
	if reply.Reasoning != "" {
		text = "<think>\n" + reply.Reasoning + "</think>\n\n" + text
	}
	for _, call := range reply.Calls {
		text += fmt.Sprintf("<tool_call>\n{\"name\": %q, \"arguments\": %s}\n</tool_call>", call.Name, call.Arguments)
	}
	return text
}

// agentHeaders returns the headers that begin with X-Claude or X-Codex, as names and values in turn.
func agentHeaders(h http.Header) []string {
	var pairs []string
	for name := range h {
		if strings.HasPrefix(name, "X-C") {
			pairs = append(pairs, name, h.Get(name))
		}
	}
	return pairs
}
