package gateway

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/internal/turn/picture/picturetest"
	"focus/policy/tinylm"
	"focus/rollout"
)

// TestRealSDKs lets the openai SDK play the embedded model. The right logprobs come from that model's scores of
// the stored turns. The temperature is not 1, so the logprobs of the sampling would be wrong.
func TestRealSDKs(t *testing.T) {
	python := os.Getenv("FOCUS_PROGRAMS_PYTHON")
	if python == "" {
		t.Skip("set FOCUS_PROGRAMS_PYTHON to a Python with openai")
	}
	p, err := tinylm.NewPolicy(tinylm.PolicyConfig{})
	require.NoError(t, err)
	defer func() { require.NoError(t, p.Close()) }()
	m, err := NewModel(agent.Config{Policy: p, MaxSteps: 50, MaxTokens: 48, Sampling: rollout.SamplingParams{Temperature: 0.7, TopP: 1}}, Rules{})
	require.NoError(t, err)
	g, err := Listen()
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	session := g.Open(t.Context(), m, agent.Expansion{Task: rollout.Task{ID: "task"}})

	script := exec.Command(python, "testdata/choices.py", session.URL()+"/v1", session.Key())
	var errs strings.Builder
	script.Stderr = &errs
	out, err := script.Output()
	require.NoError(t, err, errs.String())
	_, err = session.Finish(rollout.StopAnswered, nil)
	require.NoError(t, err)

	// The script prints each choice with logprobs that it got, and they were asked for in the order of the turns.
	turns := slices.DeleteFunc(session.scheduler.forest.turns, func(t *turn) bool { return !t.req.Logprobs })
	choices := gjson.ParseBytes(out).Array()
	require.Len(t, choices, len(turns))
	require.Len(t, choices, 2*(2*3+2+2*2*2))
	can := p.Abilities()
	for i, choice := range choices {
		stored, k := turns[i].Turn, turns[i].req.Alternatives
		want, err := can.ScoreTop(t.Context(), stored.Prefix(), stored.Sampled(), k)
		require.NoError(t, err)
		tokens := choice.Get("tokens").Array()
		require.NotEmpty(t, tokens)
		var spelled []string
		var positions []int
		for at, id := range stored.Sampled() {
			// Completions leaves special tokens out, as vLLM does.
			if !turns[i].isPlain() || can.Text([]rollout.TokenID{id}) != "" {
				spelled = append(spelled, string(can.Bytes(id)))
				positions = append(positions, at)
			}
		}
		require.Equal(t, spelled[:len(tokens)], textsAt(choice, "tokens.#.token"))
		require.Equal(t, strings.TrimSpace(choice.Get("text").Str), strings.TrimSpace(strings.Join(spelled[:len(tokens)], "")))
		for n, token := range tokens {
			at := positions[n]
			require.InDelta(t, want.Logprobs[at], token.Get("logprob").Num, 1e-4)
			for j := range k {
				alternative := token.Get("top").Array()[j]
				require.Equal(t, string(can.Bytes(want.TopIDs[at*k+j])), alternative.Get("0").Str)
				require.InDelta(t, want.TopLogprobs[at*k+j], alternative.Get("1").Num, 1e-4)
			}
		}
	}
}

func TestRealSDKsSendPictures(t *testing.T) {
	python := os.Getenv("FOCUS_PROGRAMS_PYTHON")
	if python == "" {
		t.Skip("set FOCUS_PROGRAMS_PYTHON to a Python with openai and anthropic")
	}
	r := openWithPictures(t)
	r.willWrite(call("{}"))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) { r.gateway.route(w, request, "") }))
	defer server.Close()
	args := []string{"testdata/pictures.py", server.URL, r.session.Key()}
	for _, n := range []int{1, 2} {
		file := filepath.Join(t.TempDir(), "picture.png")
		require.NoError(t, os.WriteFile(file, picturetest.PNG(t, 64, 64, n), 0o600))
		args = append(args, file)
	}
	out, err := exec.Command(python, args...).CombinedOutput()
	require.NoError(t, err, "%s", out)

	for i, api := range []string{"chat", "responses", "messages"} {
		require.Regexp(t, `\|user `+api+`\{1\}\|assistant .* \{2\}\|assistant $`, r.describe(r.session.scheduler.forest.turns[2*i+1].prompt.Tokens))
	}
	require.Equal(t, []int{2, 2, 2}, picturesOfRows(r.end()))
}
