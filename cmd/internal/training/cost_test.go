package training

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// saying returns a model that always gives the same reply.
func saying(reply string) *model {
	return &model{Policy: scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
		return append(scripted.Encode(reply), scripted.IMEnd), nil
	})}
}

func TestTheCostOfRewritesIsToldWithTheFirstBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := saying("<tool_call>\n" + `{"name": "calculator", "arguments": {"expression": "1+1"}}` + "\n</tool_call>")
		m.more = func(can *policy.Abilities) {
			can.Continue = func(prev *rollout.Turn, all []rollout.Message, _ []rollout.ToolSchema) (policy.Prompt, error) {
				return policy.Prompt{Tokens: prev.Prefix().Append(scripted.Encode("rewritten")...), Covers: len(all), Rewrote: true}, nil
			}
		}
		s, _ := start(t, m, t.TempDir(), 0)
		b := take(t, s, 2)

		parts, err := b.Stream()
		require.NoError(t, err)
		r, err := ipc.NewReader(bytes.NewReader(slices.Concat(parts...)))
		require.NoError(t, err)
		tokens := 0
		for r.Next() {
			tokens += r.Record().Column(r.Schema().FieldIndices("token_ids")[0]).(*array.List).ListValues().Len()
		}
		assert.EqualValues(t, tokens, b.Metrics["row_tokens"])

		warnings, err := s.Warnings(t.Context())
		require.NoError(t, err)
		at := slices.IndexFunc(warnings, func(w notice.Warning) bool { return w.Code == notice.RowsRepeat })
		require.NotEqual(t, -1, at, warnings)
		assert.Regexp(t, fmt.Sprintf(`have %d tokens, .* times the %d .*packing.*focus help rows-repeat`, tokens, tokens-int(b.Metrics["row_tokens/repeated"])), warnings[at].Text)
	})
}

func TestABatchCountsItsLoops(t *testing.T) {
	for limit, length := range map[string]int{"0": 512, "100": 100} {
		synctest.Test(t, func(t *testing.T) {
			m := saying(strings.Repeat("again, ", 100))
			s, _ := start(t, m, t.TempDir(), 0, "agent.max_steps=1", "agent.max_tokens=512", "agent.final_answer=false", "agent.max_repeated_tokens="+limit)
			got := take(t, s, 2).Metrics
			assert.EqualValues(t, 4, got["loops/replies"])
			assert.EqualValues(t, 4*length, got["loops/tokens"])
			assert.EqualValues(t, 1, got["truncated"])
		})
	}
}
