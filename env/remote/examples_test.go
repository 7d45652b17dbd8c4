package remote_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset/taskfile"
	"focus/env"
	"focus/env/nemogym"
	"focus/env/remote"
	"focus/internal/turn/content"
	"focus/rollout"
)

// sameRewards plays the example rollouts of a NeMo-Gym server on its example rows, whole and as cut.
// The right reward is what the server gives for the row and the response as its files have them.
func sameRewards(t *testing.T, url, name string) {
	found, err := filepath.Glob(filepath.Join(os.Getenv(serversKey), "nemogym/lib/python3*/site-packages/resources_servers", name, "data"))
	require.NoError(t, err)
	require.Len(t, found, 1)
	data := found[0]
	e, err := nemogym.New(nemogym.Config{URL: url})
	opened(t, e, err)
	tasks, err := taskfile.Open(t.Context(), taskfile.Config{Paths: []string{filepath.Join(data, "example.jsonl")}})
	require.NoError(t, err)
	defer func() { require.NoError(t, tasks.Close()) }()
	rewards := map[float64]bool{}
	for i, row := range lines(t, filepath.Join(data, "example.jsonl")) {
		task, err := tasks.Task(i)
		require.NoError(t, err)
		for _, example := range lines(t, filepath.Join(data, "example_rollouts.jsonl")) {
			for cut, details := range map[bool]any{false: nil, true: map[string]string{"reason": "max_output_tokens"}} {
				response := example["response"].(map[string]any)
				row["response"], response["incomplete_details"] = response, details
				want := verified(t, url, row)
				require.Equal(t, want, replayed(t, e, task, response["output"].([]any), content.Sampled{Cut: cut}), "row %d, cut: %t", i, cut)
				rewards[want] = true
			}
		}
	}
	require.Greater(t, len(rewards), 1, "equal rewards prove nothing")
}

func lines(t *testing.T, path string) (out []map[string]any) {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	d := json.NewDecoder(bytes.NewReader(text))
	for d.UseNumber(); d.More(); {
		var line map[string]any
		require.NoError(t, d.Decode(&line))
		out = append(out, line)
	}
	return out
}

func verified(t *testing.T, url string, body map[string]any) float64 {
	c := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	var answer struct{ Reward float64 }
	require.NoError(t, remote.PostJSON(t.Context(), c, url, "/verify", body, &answer))
	return answer.Reward
}

func replayed(t *testing.T, e env.Env, task rollout.Task, output []any, reply content.Sampled) float64 {
	start, err := e.Reset(t.Context(), task)
	require.NoError(t, err)
	defer func() { require.NoError(t, start.Session.Close()) }()
	text := func(parts any) string { return parts.([]any)[0].(map[string]any)["text"].(string) }
	var tr *rollout.Transition
	for _, item := range output {
		ctx := content.WithSampled(t.Context(), reply)
		switch item := item.(map[string]any); item["type"] {
		case "reasoning":
			reply.Reasoning = text(item["summary"])
		case "function_call":
			_, tr, err = e.Step(ctx, start.Session, call(item["name"].(string), item["arguments"].(string)))
		case "message":
			_, tr, err = e.Step(ctx, start.Session, say(text(item["content"])))
		}
		require.NoError(t, err)
	}
	return *tr.Outcome
}
