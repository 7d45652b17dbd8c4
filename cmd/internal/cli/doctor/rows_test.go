package doctor_test

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/dataset"
	"focus/env/calculator"
	"focus/internal/testkit/goldens"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

// A row has all that a chat template needs to write its tokens again: the messages, with their
// tool calls, and the tools.
func TestRowsCanBeRenderedAgain(t *testing.T) {
	t.Run("bundled", func(t *testing.T) { renderAgain(t, os.DirFS("../../../../policy/tinylm/model")) })
	for _, name := range []string{
		"trl__qwen3_instruct_2507", "llamacpp__Qwen-Qwen2.5-7B-Instruct", "llamacpp__Qwen3.5-4B", "minja__Qwen3-Coder-30B-A3B-Instruct",
		"llamacpp__meta-llama-Llama-3.1-8B-Instruct", "llamacpp__openai-gpt-oss-120b", "llamacpp__moonshotai-Kimi-K2", "llamacpp__ByteDance-Seed-OSS",
		"llamacpp__Mistral-Small-3.2-24B-Instruct-2506", "llamacpp__deepseek-ai-DeepSeek-V4", "xinf__MiniMax-M3", "axolotl__exaone4",
	} {
		t.Run(name, func(t *testing.T) {
			text, err := os.ReadFile(goldens.Path(t, "chat", "templates", name+".jinja"))
			require.NoError(t, err)
			renderAgain(t, folder(t, string(text)))
		})
	}
}

func renderAgain(t *testing.T, model fs.FS) {
	o := render.Options{Date: "2026-11-30"}
	chat, err := render.LoadFS(model, o)
	require.NoError(t, err)
	template, err := render.LoadTemplate(model, o)
	require.NoError(t, err)
	row := rowOf(t, chat, template)
	again, err := template.RenderJSON(row.Messages, row.Tools, false)
	require.NoError(t, err)
	require.Greater(t, len(again.IDs), len(row.TokenIDs)-1, again.Text)
	require.Equal(t, row.TokenIDs, again.IDs[:len(row.TokenIDs)], again.Text)
	rest, _ := chat.Decode(again.IDs[len(row.TokenIDs):])
	require.Empty(t, strings.TrimSpace(rest), "only the end of the template is left")
}

// rowOf plays a task with two tool calls, which the model writes as its template does, and returns
// the row.
func rowOf(t *testing.T, chat *render.Chat, template *render.Template) *dataset.Sample {
	family, err := calculator.New(calculator.Config{})
	require.NoError(t, err)
	task := family.Task(1, 0)
	start, err := family.Reset(t.Context(), task)
	require.NoError(t, err)
	talk := start.Messages
	say := func(name, arguments string) {
		call := rollout.ToolCall{Name: name, Arguments: json.RawMessage(arguments)}
		talk = append(talk, rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}})
	}
	pol := scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if c.N == 0 {
			say("calculator", `{"expression": "1+2"}`)
		} else {
			talk = append(talk, rollout.ToolResult(talk[len(talk)-1].ToolCalls[0], "3"))
			say("submit", `{"answer": 3}`)
		}
		whole, err := template.Prompt(talk, family.Abilities().Tools)
		if err != nil {
			return nil, err
		}
		if n := c.Prompt.Tokens.Len(); n < len(whole) && slices.Equal(c.Prompt.Tokens.Slice(), whole[:n]) {
			return whole[n:], nil
		}
		return nil, errors.New("the template writes the prompt again in another form")
	})
	pol.Chat = chat
	a, err := agent.New(agent.Config{Policy: pol, Env: family, Sampling: rollout.DefaultSampling()})
	require.NoError(t, err)
	s, err := a.Start(t.Context(), task, "")
	require.NoError(t, err)
	s, err = a.Run(t.Context(), s)
	require.NoError(t, err)
	require.Positive(t, s.Len(), "%v", s.Failure)
	text, _ := chat.Decode(s.Last().Context.Slice())
	require.Equal(t, []any{rollout.StopAnswered, 2}, []any{s.Reason(), s.Len()}, text)
	rows, err := dataset.Build(dataset.Tree{
		ID: "tree", Group: "group", Task: task,
		Nodes: []dataset.Checkpoint{{Parent: dataset.NoParent}, {State: s, Rollout: "one"}},
	})
	require.NoError(t, err)
	require.Len(t, rows.Samples, 1, text)
	return rows.Samples[0]
}
