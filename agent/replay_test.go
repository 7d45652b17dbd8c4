package agent

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/internal/resume/replies"
	"focus/internal/turn/content"
	"focus/policy/scripted"
	"focus/rollout"
)

// diary is a replayed environment. Its state has each word that was noted, and what it was told about that reply.
type diary struct{ *env.ToolEnv[string] }

func newDiary(t *testing.T, roundCalls int) diary {
	t.Helper()
	schema := rollout.ToolSchema{Name: "note", Parameters: []byte(`{"type":"object"}`)}
	write := func(ctx context.Context, c env.Call[string], a struct{ Word string }) (env.Effect[string], error) {
		reply := content.SampledIn(ctx)
		state := fmt.Sprintf("%s%s (%s, %d ids); ", c.State, a.Word, strings.TrimSpace(reply.Content), reply.Tokens)
		return env.Effect[string]{State: state, Result: "The diary now has: " + state + "and no more."}, nil
	}
	e, err := env.NewToolEnv(env.ToolConfig[string]{
		Tools: []env.Tool[string]{env.WriteTool(schema, write)}, Limits: env.Limits{RoundCalls: roundCalls},
		AnswerEnds: true, Answer: func(state, _ string) float64 { return float64(strings.Count(state, ";")) },
		Open: func(context.Context, rollout.Task) (string, []rollout.Message, error) {
			return "", []rollout.Message{rollout.User("keep a diary")}, nil
		},
	})
	require.NoError(t, err)
	return diary{e}
}

func (e diary) Abilities() env.Abilities {
	return env.Abilities{Tools: e.ToolEnv.Abilities().Tools, ObservationHash: env.HashObservations, PlayOnce: true}
}

func callOf(name, arguments string) string {
	return fmt.Sprintf("<tool_call>\n{\"name\": %q, \"arguments\": %s}\n</tool_call>", name, arguments)
}

const askForNotes = "Write notes."

// diarist gives the replies in order, also in segments. It answers askForNotes with the length of that prompt.
func diarist(texts ...string) scripted.Script {
	return func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		const opening = "<|im_start|>assistant\n"
		prompt := c.Text()
		if strings.Contains(prompt, askForNotes) {
			return append(scripted.Encode(fmt.Sprint("notes of ", len(prompt))), scripted.IMEnd), nil
		}
		begun := prompt[strings.LastIndex(prompt, opening)+len(opening):]
		ids := append(scripted.Encode(texts[0][len(begun):]), scripted.IMEnd)
		if len(ids) <= c.Sampling.MaxTokens {
			texts = texts[1:]
		}
		return ids, nil
	}
}

// diaryCase is a rollout in a diary that notes five words.
type diaryCase struct {
	manager    contexts.Manager
	roundCalls int
	// own is a reply that the manager answers, or empty.
	own string
}

func (c diaryCase) texts() (all []string) {
	for i := range 5 {
		if i == 2 && c.own != "" {
			all = append(all, c.own)
		}
		all = append(all, fmt.Sprintf("Entry %d.\n", i)+note(fmt.Sprint("w", i)))
	}
	return append(all, "done")
}

// agent returns one whose policy begins with the reply from.
func (c diaryCase) agent(t *testing.T, from int) *Agent {
	return newAgent(t, Config{Env: newDiary(t, c.roundCalls), Context: c.manager, MaxSteps: 20, Policy: scripted.New(diarist(c.texts()[from:]...))})
}

// unmarked answers its tools with transitions that lack ByManager, as a user's manager can.
type unmarked struct{ *contexts.ContextTools }

func (m unmarked) Apply(ctx context.Context, s rollout.State, action rollout.Action, a contexts.Agent, ending contexts.Ending) (contexts.Applied, error) {
	done, err := m.ContextTools.Apply(ctx, s, action, a, ending)
	if done.Transition == nil {
		done.Transition = &rollout.Transition{ToolCalls: 1}
	}
	return done, err
}

func diaryCases(t *testing.T) map[string]diaryCase {
	made := func(m contexts.Manager, err error) contexts.Manager {
		require.NoError(t, err)
		return m
	}
	summary := func(c contexts.SummarizeConfig) contexts.Manager {
		c.Instruction = askForNotes
		return made(contexts.NewSummarize(c))
	}
	second := contexts.Turns{Every: 2}
	mask := made(contexts.NewMaskObservations(contexts.MaskConfig{Keep: new(1), Trigger: contexts.Turns{}}))
	segments := contexts.Segments{Tokens: 16}
	tools := made(contexts.NewContextTools())
	drop := callOf("drop_messages", `{"from": 1, "to": 2}`)
	return map[string]diaryCase{
		"a window":            {manager: made(contexts.NewKeepRecent(2, second))},
		"masking":             {manager: mask},
		"a summary":           {manager: summary(contexts.SummarizeConfig{Trigger: second})},
		"a summary in place":  {manager: summary(contexts.SummarizeConfig{Trigger: second, InPlace: true, KeepTurns: 1})},
		"a counter":           {manager: summary(contexts.SummarizeConfig{Trigger: contexts.StateCounter{}}), roundCalls: 2},
		"a counter in a list": {manager: made(contexts.Combine(segments, mask, summary(contexts.SummarizeConfig{Trigger: contexts.StateCounter{}}))), roundCalls: 3},
		"segments":            {manager: segments},
		"context tools":       {manager: tools, own: drop},
		"mixed calls":         {manager: tools, own: drop + "\n" + note("never")},
		"unmarked tools":      {manager: unmarked{tools.(*contexts.ContextTools)}, own: drop},
		"a workspace":         {manager: made(contexts.NewWorkspace(env.MemoryConfig{})), own: callOf("store", `{"name": "a", "text": "b"}`)},
	}
}

// After each step, a replay gives the session that the rollout itself has. So does the log of a killed run, as far
// as triggers read it.
func TestReplayThroughWhatManagersDo(t *testing.T) {
	for name, c := range diaryCases(t) {
		t.Run(name, func(t *testing.T) {
			a := c.agent(t, 0)
			s := startAndAdvance(t, a, 0)
			var last rollout.State
			for ; !s.Done(); s = advance(t, a, s, 1) {
				b, err := a.Branch(t.Context(), s, "b")
				require.NoError(t, err)
				want, got := s.Env.(env.Episode[string]), b.Env.(env.Episode[string])
				require.Equal(t, want.State, got.State)
				require.Equal(t, want.Budget, got.Budget)
				require.Equal(t, strings.Count(want.State, ";"), a.ReplayCalls(s))
				last = s
			}
			require.Equal(t, 5.0, reward(t, s))
			require.Greater(t, s.Len()+s.Compactions, 6, "the manager has done nothing")

			dir := t.TempDir()
			replayWithLog(t, a, last, dir)
			require.Equal(t, env.Episode[struct{}]{Budget: last.Env.(env.Episode[string]).Budget}, replayWithLog(t, a, last, dir).Env)
		})
	}
}

// replayWithLog branches in one life of a run.
func replayWithLog(t *testing.T, a *Agent, s rollout.State, dir string) rollout.State {
	t.Helper()
	log, err := replies.Open(dir, replies.Header{})
	require.NoError(t, err)
	defer func() { require.NoError(t, log.Close()) }()
	answers := log.Answers(t.Context(), s.Task.ID, "b")
	defer answers.RecordSteps("b").Finish()
	b, err := a.WithLog(answers).Branch(t.Context(), s, "b")
	require.NoError(t, err)
	return b
}

// erasing empties the diary when it compacts.
type erasing struct{ contexts.Base }

func (erasing) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	return contexts.Result{Messages: c.Seed, State: env.Episode[string]{}}, nil
}

func TestReplayRefusesASessionThatAManagerHasChanged(t *testing.T) {
	tool, err := contexts.NewContextTools(contexts.Operation{
		Schema: rollout.ToolSchema{Name: "erase"},
		Run: func(_ context.Context, c contexts.OperationCall) (contexts.Operated, error) {
			c.Rollout.Env = env.Episode[string]{}
			return contexts.Operated{Rollout: c.Rollout}, nil
		},
	})
	require.NoError(t, err)
	for _, c := range []diaryCase{{manager: erasing{contexts.Base{Trigger: contexts.Turns{Every: 2}}}}, {manager: tool, own: callOf("erase", "{}")}} {
		a := c.agent(t, 0)
		_, err := a.Branch(t.Context(), startAndAdvance(t, a, 3), "b")
		require.ErrorContains(t, err, "a replay cannot repeat that", "%T", c.manager)
		require.Equal(t, "replay_differs", rollout.InfrastructureFailure(err, "environment").Cause)
	}
}
