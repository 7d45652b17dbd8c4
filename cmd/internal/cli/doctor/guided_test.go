package doctor_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env/envtest"
	"focus/internal/testkit/goldens"
	"focus/internal/testkit/slowtest"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

// Each family's parser reads the given words as the answer, not as reasoning, and its template shows the notes.
func TestGuidedFoldsInGoldenTemplates(t *testing.T) {
	slowtest.Mark(t)
	files, err := filepath.Glob(filepath.Join(goldens.Path(t, "chat", "templates"), "*.jinja"))
	require.NoError(t, err)
	manager, err := contexts.NewSummarize(contexts.SummarizeConfig{Guided: true, MaxPromptTokens: 50_000})
	require.NoError(t, err)
	var conversation []rollout.Message
	for _, c := range [][2]string{{"call00001", "Oldest"}, {"call00002", "Newest"}} {
		call := rollout.ToolCall{ID: c[0], Name: "note", Arguments: []byte(`{"word": "a"}`)}
		conversation = append(conversation, rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}}, rollout.ToolResult(call, c[1]))
	}
	const firstWords = "The results so far were:\n1."
	openings := map[string]string{
		"llamacpp__Qwen-Qwen3-0.6B.jinja":     "assistant\n<think>\n\n</think>\n\n",
		"llamacpp__openai-gpt-oss-120b.jinja": "assistant<|channel|>final<|message|>",
	}
	folded := 0
	for _, file := range files {
		name := filepath.Base(file)
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		pol := scripted.NewWindow(nil, 100_000)
		pol.Chat, err = render.LoadFS(folder(t, string(text)), render.Options{Date: "2026-01-31"})
		if err != nil {
			continue // TestGoldenModels lists those that do not play
		}
		chat, can := pol.Chat, pol.Abilities()
		pol = scripted.NewWindow(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
			w, err := chat.Sample([]rollout.Message{rollout.User("Hi"), rollout.Assistant("Kept")}, nil)
			_, closing, _ := strings.Cut(w.Text, "Kept")
			return append(can.Encode(" Kept"+closing), can.StopIDs[0]), err
		}, 100_000)
		pol.Chat = chat
		a, err := agent.New(agent.Config{Policy: pol, Env: &envtest.Sessions{}, Context: manager})
		if err != nil {
			continue // it has no form for tool calls
		}
		s, err := a.Start(t.Context(), rollout.Task{}, "0")
		require.NoError(t, err, name)
		s = s.WithMessages(conversation...)
		if _, err := a.Next(s); err != nil {
			continue // it cannot show tools
		}
		s, err = a.Compact(t.Context(), s, "")
		require.NoError(t, err, name)
		asked, _ := pol.Decode(s.Last().Context.Slice())
		if !assert.Equal(t, firstWords+" Kept", s.Messages.At(len(s.Seed)+1).Content, "%s: %q", name, asked[len(asked)-150:]) {
			continue
		}
		assert.Contains(t, asked, openings[name]+firstWords, name)
		delete(openings, name)
		next, err := a.Next(s)
		require.NoError(t, err, name)
		prompt, _ := pol.Decode(next.Tokens.Slice())
		assert.Regexp(t, `(?s)Kept.*Newest`, prompt, name)
		assert.NotContains(t, prompt, "Oldest", name)
		folded++
	}
	t.Logf("%d of %d templates", folded, len(files))
	require.Empty(t, openings)
	require.Greater(t, folded, len(files)/3)
}
