package cmd_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	contexts "focus/context"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/rollout"
)

// rowsOfManager runs a job, and returns its rows in a fixed order. Its keys can name own as the context manager `twin`,
// and the folder of the gallery as GALLERY.
func rowsOfManager(t *testing.T, keys string, own func(contexts.Trigger) contexts.Manager) []*dataset.Sample {
	gallery, err := filepath.Abs("../examples/methods")
	require.NoError(t, err)
	j := cmd.Job{Keys: strings.ReplaceAll(keys, "GALLERY", gallery) + "\npython: {workers: 1}", Log: io.Discard}
	j.Register = func(r *cmd.Registry) {
		cmd.RegisterCompactor(r, "twin", "a manager of the gallery", func(_ struct{}, trigger contexts.Trigger) (contexts.Manager, error) {
			return own(trigger), nil
		})
	}
	dir, _ := ran(t, j)
	rows := rowsIn(t, dir)
	slices.SortFunc(rows, func(a, b *dataset.Sample) int { return cmp.Compare(a.SampleID, b.SampleID) })
	return rows
}

// requireManagerTwins runs keys with each manager in the place of MANAGER. The run in Python is the oracle, and its rows
// are returned.
func requireManagerTwins(t *testing.T, keys, inPython string, inGo func(contexts.Trigger) contexts.Manager) []*dataset.Sample {
	slowtest.NeedPython(t)
	want := rowsOfManager(t, strings.Replace(keys, "MANAGER", inPython, 1), nil)
	got := rowsOfManager(t, strings.Replace(keys, "MANAGER", "kind: twin", 1), inGo)
	require.True(t, slices.ContainsFunc(want, movesTheModel), "the oracle has no advantage to compare")
	require.Len(t, got, len(want))
	for i, s := range want {
		read := func(s *dataset.Sample) []any {
			return []any{s.SampleID, s.Kind, s.Valid, s.TokenIDs, s.LossMask, s.Reward, s.Advantages, s.Weights}
		}
		require.Equal(t, read(s), read(got[i]), "row %d", i)
	}
	return want
}

func movesTheModel(s *dataset.Sample) bool {
	return slices.ContainsFunc(s.Advantages, func(a float32) bool { return a != 0 })
}

// reSum is examples/methods/resum.py.
type reSum struct{ contexts.Base }

const (
	reSumRequest = "Here is the record of an agent at work:\n\n%s\n\n" +
		"List the evidence in it that bears on the task, also that of an earlier summary. Then say what is still unknown."
	reSumResume = "A summary of your work so far:\n%s\n\nAnswer if that is enough, or else go on."
)

func (reSum) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	var record []string
	for _, m := range c.Messages {
		lines := []string{"[" + string(m.Role) + "]", m.Reasoning, m.Content}
		for _, call := range m.ToolCalls {
			lines = append(lines, call.Name+" "+string(call.Arguments))
		}
		if m.Role != rollout.RoleSystem {
			record = append(record, strings.Join(slices.DeleteFunc(lines, func(line string) bool { return line == "" }), "\n"))
		}
	}
	request := rollout.User(fmt.Sprintf(reSumRequest, strings.Join(record, "\n\n")))
	turn, err := c.AskOne(ctx, contexts.Question{Messages: []rollout.Message{request}, MaxTokens: 2048, Untrained: true})
	if err != nil {
		return contexts.Result{}, err
	}
	summary := turn.Reply.Content
	if strings.TrimSpace(summary) == "" {
		return contexts.Result{Unchanged: true}, nil
	}
	return contexts.Result{Messages: append(c.Seed, rollout.User(fmt.Sprintf(reSumResume, summary)))}, nil
}

// archiveKeys is the job of a manager in the gallery, with the replies that are scripted for it.
func archiveKeys(name string) string {
	return `
tasks: GALLERY/archive/tasks.jsonl
env: GALLERY/archive/env.py
reward: {kind: exact, after: "Answer:"}
policy: {kind: scripted, path: GALLERY/archive/` + name + `.yaml}
context: {MANAGER, trigger: {kind: prompt_tokens, max: 600}}
search: {kind: group, size: 8}`
}

func TestReSumInGoGivesTheRowsOfItsTwin(t *testing.T) {
	rows := requireManagerTwins(t, archiveKeys("resum"), "path: GALLERY/resum.py", func(trigger contexts.Trigger) contexts.Manager {
		return reSum{contexts.Base{Trigger: trigger}}
	})
	require.Len(t, rows, 3*8, "each rollout has a row before its summary, one for it, and one after it")
}

// supo is examples/methods/supo.py with one summary.
type supo struct{ contexts.Base }

const (
	supoRequest = "This conversation will now be cleared. Write down what you have found, and what is left to do. Call no tool."
	supoResume  = "Your summary of the work so far:\n%s\n\nGo on with the task."
)

func (supo) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	if c.Rollout.Compactions > 0 {
		return contexts.Result{}, contexts.ErrDeclined
	}
	lastReply := len(c.Messages) - 1
	for c.Messages[lastReply].Role != rollout.RoleAssistant {
		lastReply--
	}
	request := append(c.Messages[:lastReply], rollout.User(supoRequest))
	turn, err := c.AskOne(ctx, contexts.Question{Messages: request, MaxTokens: 1024})
	if err != nil {
		return contexts.Result{}, err
	}
	return contexts.Result{Messages: append(c.Seed, rollout.User(fmt.Sprintf(supoResume, turn.Reply.Content)))}, nil
}

func TestSUPOInGoGivesTheRowsOfItsTwin(t *testing.T) {
	rows := requireManagerTwins(t, archiveKeys("supo"), "path: GALLERY/supo.py, args: {max_summaries: 1}", func(trigger contexts.Trigger) contexts.Manager {
		return supo{contexts.Base{Trigger: trigger}}
	})
	trainsNotes := func(s *dataset.Sample) bool { return s.Kind == dataset.KindFold && movesTheModel(s) }
	require.True(t, slices.ContainsFunc(rows, trainsNotes), "the summaries are trained")
}

// thinkingBudget is examples/methods/thinking_budget.py.
type thinkingBudget struct {
	contexts.Base
	most, waits int
	wait, end   string
}

func (thinkingBudget) ShouldCompact(rollout.State, policy.Prompt, contexts.Agent) bool { return true }

func (m thinkingBudget) Abilities() contexts.Abilities {
	can := m.Base.Abilities()
	can.WhenFull, can.InReply = true, true
	return can
}

func (m thinkingBudget) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	res := contexts.Result{Unchanged: true}
	text, _ := c.Agent.Abilities().Decode(c.OpenIDs)
	hasEnded := strings.Contains(text, m.end)
	waits, _ := c.Rollout.ContextData("waits").(int)
	switch {
	case len(c.OpenIDs) == 0:
		res.Data = map[string]any{"waits": m.waits}
	case len(c.OpenIDs) >= m.most && !hasEnded:
		res.Writes = []contexts.Write{{Text: "\n" + m.end + "\n\n"}}
	case len(c.OpenIDs) < m.most && hasEnded && waits > 0:
		res.Data = map[string]any{"waits": waits - 1}
		res.Writes = []contexts.Write{{Text: m.wait, InsteadOf: m.end}}
	}
	return res, nil
}

func TestAThinkingBudgetInGoGivesTheRowsOfItsTwin(t *testing.T) {
	// The embedded model solves no task under this manager, so the reward is a checksum of its answer.
	keys := `
tasks: {count: 4}
env: countdown
warnings: {env-reward-unused: ignore}
policy: tinylm
reward: ` + pythonFile(t, "def reward(episode):\n    return sum(episode.answer.encode()) % 64") + `
context: [{kind: segments, tokens: 4, stop: [")"]}, {MANAGER}]
search: {kind: group, size: 4}
agent: {max_tokens: 64}`
	twins := func(most int) []*dataset.Sample {
		inPython := fmt.Sprintf(`path: GALLERY/thinking_budget.py, args: {most: %d, wait: "+", end: ")"}`, most)
		return requireManagerTwins(t, keys, inPython, func(contexts.Trigger) contexts.Manager {
			return thinkingBudget{most: most, waits: 1, wait: "+", end: ")"}
		})
	}
	require.Greater(t, len(twins(12)), 4*4, "a text that is written instead of another ends a row")
	hasGivenText := func(s *dataset.Sample) bool { return slices.Contains(s.LossMask[slices.Index(s.LossMask, 1):], 0) }
	require.True(t, slices.ContainsFunc(twins(4), hasGivenText), "a text that is appended is not trained")
}
