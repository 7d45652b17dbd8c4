package doctor_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/env/envtest"
	"focus/internal/testkit/goldens"
	"focus/internal/testkit/slowtest"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

// After given turns, the prompt is what the template makes of the conversation as a whole.
func TestGivenTurnsInGoldenTemplates(t *testing.T) {
	slowtest.Mark(t)
	files, err := filepath.Glob(filepath.Join(goldens.Path(t, "chat", "templates"), "*.jinja"))
	require.NoError(t, err)
	var conversation []rollout.Message
	for _, c := range [][3]string{{"call00001", "a", "a"}, {"call00002", "b", "a b"}} {
		call := rollout.ToolCall{ID: c[0], Name: "note", Arguments: []byte(`{"word": "` + c[1] + `"}`)}
		conversation = append(conversation, rollout.Message{Role: rollout.RoleAssistant, Reasoning: "Next.", ToolCalls: []rollout.ToolCall{call}}, rollout.ToolResult(call, c[2]))
	}
	task := rollout.Task{Solved: &rollout.Solved{Messages: append(conversation, rollout.Assistant("Done.")), Turns: 2}}
	compared := 0
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		pol := scripted.New(nil)
		pol.Chat, err = render.LoadFS(folder(t, string(text)), render.Options{Date: "2026-01-31"})
		if err != nil {
			continue // TestGoldenModels lists those that do not play
		}
		a, err := agent.New(agent.Config{Policy: pol, Env: &envtest.Sessions{}})
		if err != nil {
			continue // it has no form for tool calls
		}
		start, _, err := a.Follow(t.Context(), task, "given")
		if err != nil { // the conversation would be skipped and named
			t.Logf("%s: %v", filepath.Base(file), err)
			continue
		}
		got, err := a.Next(start)
		require.NoError(t, err, file)
		messages := start.Messages.AppendTo(nil)
		for i := range messages {
			messages[i].Sampled = nil
		}
		want, err := pol.Prepare(messages, a.Tools(rollout.State{}))
		require.NoError(t, err, file)
		wantText, _ := pol.Decode(want.Tokens.Slice())
		gotText, _ := pol.Decode(got.Tokens.Slice())
		if wantText != gotText {
			t.Errorf("%s:\n%q\n%q", filepath.Base(file), wantText[max(0, len(wantText)-500):], gotText[max(0, len(gotText)-500):])
		}
		compared++
	}
	t.Logf("%d of %d templates", compared, len(files))
	require.Greater(t, compared, len(files)/3, "about half of them have a form for tool calls")
}
