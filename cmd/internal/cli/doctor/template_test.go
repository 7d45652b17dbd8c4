package doctor_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/doctor"
	"focus/policy/policytest"
	"focus/policy/render"
	"focus/policy/tinylm"
)

// A folder without a chat template needs a setting.
func TestLostTemplateIsReported(t *testing.T) {
	r, err := doctor.Examine(t.Context(), policytest.Folder(), doctor.Options{})
	require.NoError(t, err)
	require.Equal(t, "plays with `template: chatml`", r.Verdict(), r.FirstProblem())
	require.Empty(t, r.Template)
	require.Contains(t, r.Settings[0].Why, "The folder has no chat template")
}

// If the chat template and the tokenizer are from different models, the report says so.
func TestTemplateOfAnotherModel(t *testing.T) {
	dir := folder(t, chatml)
	dir["chat_template.jinja"].Data = []byte(strings.NewReplacer("im_start", "begin", "im_end", "end").Replace(chatml))
	r, err := doctor.Examine(t.Context(), dir, doctor.Options{})
	require.NoError(t, err)
	require.False(t, r.Plays())
	require.Contains(t, r.Problem, "the tokenizer has no token <|begin|>, <|end|>")
	for _, g := range r.Games {
		require.LessOrEqual(t, len(g.Problems), 1, g.Name)
	}
}

func TestControlTokensAreNotCheckedWhereTheyAreAllowed(t *testing.T) {
	r, err := doctor.Examine(t.Context(), tinylm.Bundled(), doctor.Options{Render: render.Options{Tokens: render.HFExact}})
	require.NoError(t, err)
	var left []string
	for _, g := range r.Games {
		if g.NotChecked != "" {
			left = append(left, g.Name)
		}
	}
	require.Equal(t, []string{"control tokens in a result"}, left)
}

func TestReportAsJSON(t *testing.T) {
	data, err := json.Marshal(doctor.Report{Family: "qwen3", Problem: "no"})
	require.NoError(t, err)
	require.Contains(t, string(data), `"verdict":"does not play","plays":false,"family":"qwen3"`)
}
