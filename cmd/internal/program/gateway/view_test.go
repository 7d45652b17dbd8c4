package gateway

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// book is the environment that gives the pages to the agent's own loop.
type book struct{ tools []rollout.ToolSchema }

func (b book) Abilities() env.Abilities { return env.Abilities{Tools: b.tools, Immutable: true} }

func (book) Reset(context.Context, rollout.Task) (env.Start, error) {
	return env.Start{Messages: []rollout.Message{rollout.User("Solve it.")}, Session: env.Session{State: 0}}, nil
}

func (book) Step(_ context.Context, s env.Session, action rollout.Action) (env.Session, *rollout.Transition, error) {
	n := s.State.(int)
	result := rollout.ToolResult(action.(rollout.Calls).Calls[0], page(n))
	return env.Session{State: n + 1}, &rollout.Transition{Observations: []rollout.Message{result}, ToolCalls: 1}, nil
}

func (book) Finish(_ context.Context, s env.Session, _ rollout.Action) (env.Session, *rollout.Transition, error) {
	return s, &rollout.Transition{Done: true, Outcome: new(1.0)}, nil
}

// sequences returns the text of each training sequence.
func sequences(s rollout.State) (texts []string) {
	for _, region := range rollout.Regions(s.Turns()) {
		texts = append(texts, textOfIDs(region.Tokens().Slice()))
	}
	return texts
}

func TestAProgramThatAppendsGetsTheRowsOfTheOwnLoop(t *testing.T) {
	trigger := contexts.PromptTokens{Max: foldAbove}
	mask, err := contexts.NewMaskObservations(contexts.MaskConfig{Trigger: trigger, Keep: new(1)})
	require.NoError(t, err)
	prefix, err := contexts.NewPrefixSummary(contexts.PrefixSummaryConfig{ReserveTokens: 6000, KeepRecentTokens: 500, Instruction: askForNotes, TranscriptTemplate: "{transcript}"})
	require.NoError(t, err)
	list, err := contexts.Combine(mask, summarizer(t, contexts.SummarizeConfig{InPlace: true, KeepTurns: 1}))
	require.NoError(t, err)
	for name, m := range map[string]contexts.Manager{
		"retold":         summarizer(t, contexts.SummarizeConfig{}),
		"in place":       summarizer(t, contexts.SummarizeConfig{InPlace: true}),
		"guided":         summarizer(t, contexts.SummarizeConfig{Guided: true}),
		"by turns":       summarizer(t, contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 3}}),
		"at the window":  summarizer(t, contexts.SummarizeConfig{MaxPromptTokens: 1 << 20}),
		"prefix_summary": prefix,
		"keep_recent":    contexts.KeepRecent{Trigger: trigger, Keep: 2},
		"masking":        mask,
		"a list":         list,
		"a user's":       newRestart(),
	} {
		t.Run(name, func(t *testing.T) {
			r := openFolded(t, m, setup{window: 8000})
			r.readPages(24)
			got := r.end()
			requireWritable(t, buildRows(t, got.State))
			own, err := agent.New(agent.Config{
				Policy: r.policy, Env: book{got.Last().Conversation.Tools}, Context: contexts.WithoutStep(m), MaxSteps: 24, FinalAnswer: new(false),
			})
			require.NoError(t, err)
			path, err := own.Play(t.Context(), agent.Expansion{})
			require.NoError(t, err)
			want := path[0].State
			require.Positive(t, want.Rewrites.Len())
			require.Equal(t, sequences(want), sequences(got.State))
			require.Equal(t, want.Rewrites.From(0), got.Rewrites.From(0))
			require.Equal(t, observed(want)[:23], observed(got.State))
			for i, turn := range slices.Collect(got.Turns()) {
				require.Equal(t, slices.Collect(want.Turns())[i].ContextVersion, turn.ContextVersion, "turn %d", i)
			}
			for i, reply := range got.Episode().Replies {
				require.Equal(t, want.Episode().Replies[i].Notes, reply.Notes, "reply %d", i)
			}
		})
	}
}

func TestRepeatsAndChoicesShareOneFold(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{InPlace: true}))
	history := r.readPages(4)
	r.answerTo(chatPath, body(history...))
	r.answerTo(chatPath, with(body(history...), "n", 3))
	f := r.end()
	require.Len(t, f.foldTurns(), 1)
	require.Empty(t, f.foldTurns()[0].Unused())
	requireWritable(t, buildRows(t, f.State))
}

func TestParallelConversationsFoldApart(t *testing.T) {
	play := func() []string {
		r := openFolded(t, summarizer(t, contexts.SummarizeConfig{InPlace: true}))
		var both sync.WaitGroup
		for _, name := range []string{"Ada", "Bob"} {
			both.Go(func() {
				history := []obj{user(name)}
				for i := range 10 {
					history = r.readPage(history, i)
				}
			})
		}
		both.Wait()
		f := r.end()
		require.Len(t, f.foldTurns(), 4)
		requireWritable(t, buildRows(t, f.State))
		var seeds []string
		for turn := range f.Turns() {
			seeds = append(seeds, fmt.Sprint(turn.Sampling.Seed, turn.Context.Hash()))
		}
		return slices.Sorted(slices.Values(seeds))
	}
	require.Equal(t, play(), play())
}

func TestAnEditedHistoryIsFoldedAgainPieceByPiece(t *testing.T) {
	r := openFolded(t, newRestart())
	history := r.readPages(20)
	history[2] = with(history[2], "content", "EDITED")
	r.readPage(history, 20)
	f := r.end()
	require.Equal(t, rollout.StopAnswered, f.Reason())
	require.Positive(t, f.Counts["refolds"])
	var asked string
	for _, turn := range f.foldTurns()[len(f.foldTurns())-f.Counts["refolds"]:] {
		asked += textOfIDs(turn.Prefix().Slice())
	}
	require.Contains(t, asked, "EDITED")
	require.NotContains(t, asked, page(0))
	for i := 1; i < 20; i++ {
		require.Contains(t, asked+r.prompt(), page(i))
	}
}

func TestUsageAndCountsAreFolded(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}))
	request := obj{"max_tokens": 100, "tools": []obj{{"name": "f", "input_schema": obj{"type": "object"}}}}
	history := []obj{user("Solve it.")}
	for i := range 12 {
		request["messages"] = history
		counted := r.answerTo("/v1/messages/count_tokens", request).Get("input_tokens").Int()
		answer := r.answerTo("/v1/messages", request)
		require.Equal(t, counted, answer.Get("usage.input_tokens").Int())
		require.Len(t, scripted.Encode(r.prompt()), int(counted))
		require.LessOrEqual(t, counted, int64(foldAbove))
		result := obj{"type": "tool_result", "tool_use_id": answer.Get("content.0.id").String(), "content": page(i)}
		history = append(history, assistant(answer.Get("content").Value()), user([]obj{result}))
	}
	// Notes that only a count has asked for have no effect on the reward.
	request["messages"] = append(history, user(strings.Repeat("?", foldAbove)))
	r.answerTo("/v1/messages/count_tokens", request)
	folds := r.end().foldTurns()
	require.Empty(t, folds[len(folds)-2].Unused())
	require.Equal(t, "undelivered", folds[len(folds)-1].Unused())
}

func TestResponsesFoldWithoutTheirHistory(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}))
	request := obj{"input": "Solve it.", "tools": []obj{{"type": "function", "name": "f", "parameters": obj{"type": "object"}}}}
	for i := range 16 {
		answer := r.answerTo("/v1/responses", request)
		request["previous_response_id"] = answer.Get("id").String()
		request["input"] = []obj{{"type": "function_call_output", "call_id": answer.Get("output.0.call_id").String(), "output": page(i)}}
	}
	f := r.end()
	require.Equal(t, 3, f.Folds())
	require.Equal(t, pages(15), observed(f.State))
}

func TestASchemaAndAPrefillOutlastAFold(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}))
	history := []obj{user("Solve it.")}
	for i := range 10 {
		reply := messageOf(r.answerTo(chatPath, with(body(history...), "response_format", obj{"type": "json_object"})).Raw)
		require.Equal(t, 1, strings.Count(r.prompt(), askForObject))
		history = append(history, reply, result(reply, 0, page(i)))
	}
	history = append(history, user(page(10)+page(11)+"QUESTION"))
	prefilled := func(text string) obj {
		return with(body(append(history[:len(history):len(history)], assistant(text))...), "continue_final_message", true)
	}
	r.answerTo(chatPath, with(prefilled("So: "), "add_generation_prompt", false))
	first := r.prompt()
	require.Contains(t, first, usualNotes)
	r.answerTo(chatPath, with(prefilled("So: Done. And"), "add_generation_prompt", false))
	require.Equal(t, first+"Done. And", r.prompt())
	requireWritable(t, buildRows(t, r.end().State))
}

func TestCompletionsStayUnfolded(t *testing.T) {
	r := openFolded(t, newRestart())
	prompt := strings.Join(pages(8), "")
	r.answerTo("/v1/completions", obj{"prompt": prompt})
	require.Equal(t, prompt, r.prompt())
	require.Empty(t, r.end().foldTurns())
}

func TestAPromptThatOnlyTheServerRefusesIsFolded(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{MaxPromptTokens: 1 << 20}), setup{window: 1 << 16})
	r.willRun(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if c.Prompt.Tokens.Len() > foldAbove && !strings.Contains(c.Text(), askForNotes) {
			return nil, policy.ErrContextFull
		}
		return reader(usualNotes)(ctx, c)
	})
	r.readPages(6)
	s, err := r.session.Finish(rollout.StopAnswered, nil)
	require.NoError(t, err)
	require.Equal(t, 1, s.Folds())
	require.Equal(t, 6, s.TurnsTaken())
}

func TestAQuestionWithoutRoomIsRefusedAndItsNotesAreTrained(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}))
	status, answer := post(r.Context(), r.session, chatPath, body(append(r.readPages(2), user(strings.Repeat("?", 4000)))...))
	require.Equal(t, http.StatusBadRequest, status)
	require.Equal(t, "context_length_exceeded", gjson.Get(answer, "error.code").String())
	f := r.end()
	require.Equal(t, rollout.StopContextFull, f.Reason())
	require.Equal(t, []row{mainRow(2), foldRow}, f.rows())
}

func TestNotesCostTokensAndNoStep(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}), setup{Config: agent.Config{MaxSteps: 6}})
	r.readPages(6)
	spent := r.end().Generated()

	r = openFolded(t, summarizer(t, contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 2}}), setup{Config: agent.Config{MaxRolloutTokens: spent - 10}})
	for history := []obj{user("Solve it.")}; !r.session.life.isOver(); {
		_, answer := post(r.Context(), r.session, chatPath, body(history...))
		history = append(history, messageOf(answer), user("Go on."))
	}
	f := r.end()
	require.Positive(t, f.Folds())
	require.Equal(t, spent-10, f.Generated())
}

// reminder is a manager that edits each prompt.
type reminder struct{ contexts.Base }

func (m reminder) Prepare(rs rollout.State, a contexts.Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	return m.Base.Prepare(rs.WithMessages(rollout.User("Be brief.")), a, tools)
}

// writer is a manager that begins each reply.
type writer struct{ contexts.Base }

func (writer) Compact(context.Context, contexts.Compaction) (contexts.Result, error) {
	return contexts.Result{Unchanged: true, Writes: []contexts.Write{{Text: "Wait,"}}}, nil
}

func TestManagersThatDoMoreThanCompactAreRefused(t *testing.T) {
	_, err := NewModel(agent.Config{Policy: scripted.New(reader("")), Context: reminder{}}, Rules{})
	require.ErrorContains(t, err, "has its own Prepare, RecordReply or Apply")

	r := openFolded(t, writer{contexts.Base{Trigger: contexts.PromptTokens{Max: 1}}})
	post(r.Context(), r.session, chatPath, body(user("Solve it.")))
	_, err = r.session.Finish(rollout.StopAnswered, nil)
	require.ErrorContains(t, err, "cannot write into them")
}

// lateReminder edits only the prompts of a longer conversation.
type lateReminder struct{ contexts.Base }

func (m lateReminder) Prepare(rs rollout.State, a contexts.Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	if rs.Messages.Len() > 2 {
		rs = rs.WithMessages(rollout.User("Be brief."))
	}
	return m.Base.Prepare(rs, a, tools)
}

// cutter drops a long result.
type cutter struct{ contexts.Base }

func (m cutter) Apply(ctx context.Context, rs rollout.State, action rollout.Action, a contexts.Agent, end contexts.Ending) (contexts.Applied, error) {
	applied, err := m.Base.Apply(ctx, rs, action, a, end)
	if all := applied.Rollout.Messages; err == nil && len(all.At(all.Len()-1).Content) > 50 {
		applied.Rollout = rs
	}
	return applied, err
}

func TestAManagerThatWouldChangeARealTurnStopsTheJob(t *testing.T) {
	for _, m := range []contexts.Manager{lateReminder{}, cutter{}} {
		r := openFolded(t, m)
		post(r.Context(), r.session, chatPath, body(r.readPages(1)...))
		_, err := r.session.Finish(rollout.StopAnswered, nil)
		require.ErrorContains(t, err, "has its own Prepare, RecordReply or Apply", "%T", m)
	}
}
