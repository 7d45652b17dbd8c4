package contexts_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// question makes what a manager asks. last has the question before it with the text of its reply, or is nil.
type question func(live, last []rollout.Message) contexts.Question

func askAfter(messages []rollout.Message) contexts.Question {
	return contexts.Question{Messages: append(slices.Clone(messages), rollout.User("Write the notes.")), MaxTokens: 100}
}

func onLive(live, _ []rollout.Message) contexts.Question   { return askAfter(live) }
func followUp(_, last []rollout.Message) contexts.Question { return askAfter(last) }
func afresh(_, _ []rollout.Message) contexts.Question      { return askAfter(nil) }

func (q question) with(change func(*contexts.Question)) question {
	return func(live, last []rollout.Message) contexts.Question {
		asked := q(live, last)
		change(&asked)
		return asked
	}
}

func untrained(q question) question { return q.with(func(q *contexts.Question) { q.Untrained = true }) }

func limitedTo(tokens int, q question) question {
	return q.with(func(q *contexts.Question) { q.MaxTokens = tokens })
}

func edited(at int, content string, q question) question {
	return q.with(func(q *contexts.Question) { q.Messages[at].Content = content })
}

// asker keeps only the task and the reply to its last question.
type asker struct {
	contexts.Base
	questions []question
}

// asking returns a manager that asks after every second reply.
func asking(questions ...question) asker {
	return asker{contexts.Base{Trigger: contexts.Turns{Every: 2}}, questions}
}

func (m asker) Compact(ctx context.Context, c contexts.Compaction) (_ contexts.Result, err error) {
	var turns []*rollout.Turn
	var last []rollout.Message
	var notes string
	for _, next := range m.questions {
		q := next(c.Messages, last)
		turns, err = c.Ask(ctx, turns, q)
		if err != nil {
			return contexts.Result{}, err
		}
		notes = turns[len(turns)-1].Reply.Content
		last = append(slices.Clone(q.Messages), rollout.Assistant(notes))
	}
	kept := append(slices.Clone(c.Seed), rollout.User(notes))
	return contexts.Result{Messages: kept, State: c.State, Turns: turns}, nil
}

func foldTurns(s rollout.State) []*rollout.Turn {
	return slices.DeleteFunc(slices.Collect(s.Turns()), func(t *rollout.Turn) bool { return t.Tag != rollout.TagFold })
}

// trainedRows is rowTags with the reason behind each row that is not trained.
func trainedRows(s rollout.State) string {
	rows := strings.Fields(rowTags(s))
	for i, region := range rollout.Regions(s.Turns()) {
		if why := region.Turns[0].Unused(); why != "" {
			rows[i] += ":" + why
		}
	}
	return strings.Join(rows, " ")
}

func TestTheRowsOfAManagersQuestions(t *testing.T) {
	for _, c := range []struct {
		name    string
		manager asker
		rows    string
		// showsTools is about the last question.
		showsTools bool
	}{
		{"the conversation goes on", asking(onLive), "ttf t", true},
		{"a conversation of its own", asking(afresh), "tt f t", false},
		{"an edited conversation", asking(edited(1, "Another task.", onLive)), "tt f t", false},
		{"a follow-up in place", asking(onLive, followUp), "ttff t", true},
		{"a follow-up of its own", asking(afresh, followUp), "tt ff t", false},
		{"a follow-up changes the question", asking(afresh, edited(0, "other", followUp)), "tt f f t", false},
		{"a follow-up changes the reply", asking(afresh, edited(1, "other", followUp)), "tt f f t", false},
		{"the same question twice", asking(afresh, afresh), "tt f f t", false},
		{"untrained, on the conversation", asking(untrained(onLive)), "tt f:untrained t", true},
		{"untrained, on its own", asking(untrained(afresh)), "tt f:untrained t", false},
		{"an untrained follow-up", asking(onLive, untrained(followUp)), "ttf f:untrained t", true},
		{"a trained follow-up", asking(untrained(onLive), followUp), "tt f:untrained f t", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := evenWalk(2, 10)
			w.notes = []string{"<think>hmm</think>first", "second"}
			s := w.play(t, agent.Config{}, c.manager)
			last := len(c.manager.questions) - 1
			assert.Equal(t, c.rows, trainedRows(s))
			assert.Equal(t, c.showsTools, strings.Contains(w.foldPrompts[last], "Read a page."))
			assert.Equal(t, []string{"first", "second"}[last:last+1], s.Episode().Replies[1].Notes)
			assert.Equal(t, 4, s.Steps(), "three replies, and one step for all questions")
			assert.Equal(t, new(1.0), s.Scores().Outcome)
			checkLog(t, s, c.manager)
		})
	}
}

func TestAQuestionBeginsARowIfTheSequenceHasNoRoomForItsReply(t *testing.T) {
	roomy := evenWalk(2, 10).play(t, agent.Config{}, asking(onLive))
	firstPrompt := slices.Collect(roomy.Turns())[0].PrefixLen
	needed := foldTurns(roomy)[0].PrefixLen + 100 - firstPrompt
	for limit, want := range map[int]string{needed: "ttf t", needed - 1: "tt f t"} {
		s := evenWalk(2, 10).play(t, agent.Config{MaxResponseTokens: limit}, asking(onLive))
		assert.Equal(t, want, rowTags(s), "max_response_tokens %d", limit)
	}
	s := evenWalk(2, 10).play(t, agent.Config{}, asking(limitedTo(1<<20, onLive)))
	assert.Equal(t, "ttf t", rowTags(s), "a new row would have no more of the context length")
}

func TestTheLimitOfTheReplyToAQuestion(t *testing.T) {
	for _, c := range []struct {
		name                string
		window, asked, want int
	}{
		{"its own", 100_000, 7, 7},
		{"the default", 100_000, 0, 2048},
		{"a quarter of a short context", 4000, 0, 1000},
	} {
		w := evenWalk(2, 10)
		w.window = c.window
		s := w.play(t, agent.Config{}, asking(limitedTo(c.asked, afresh)))
		assert.Equal(t, c.want, foldTurns(s)[0].Sampling.MaxTokens, c.name)
	}
	s := evenWalk(2, 10).play(t, agent.Config{MaxRolloutTokens: 1000}, asking(limitedTo(1000, afresh)))
	spent := 2 * len(scripted.Encode(look("0.0")+"<|im_end|>"))
	assert.LessOrEqual(t, foldTurns(s)[0].Sampling.MaxTokens, 1000-spent, "what the rollout has left")
}

func TestAQuestionWithoutRoomEndsTheRolloutWithAScore(t *testing.T) {
	w := evenWalk(2, 10)
	w.window = 2000
	s := w.play(t, agent.Config{}, asking(afresh, edited(0, strings.Repeat("x", 2000), afresh)))
	assert.Equal(t, rollout.StopFoldFailed, s.Reason())
	assert.True(t, s.Truncated)
	assert.Equal(t, new(0.0), s.Scores().Outcome)
	assert.Equal(t, "tt f", trainedRows(s), "the first question keeps its row")
}

func TestAQuestionRunsNoTool(t *testing.T) {
	w := evenWalk(2, 10)
	w.notes = []string{look("9.9")}
	s := w.play(t, agent.Config{}, asking(onLive))
	assert.Equal(t, "ttf t", rowTags(s))
	assert.Equal(t, 2, s.Env.(env.Episode[looked]).State.Pages)
}

func TestAFailedRequestForNotesIsNeverScored(t *testing.T) {
	for name, m := range map[string]contexts.Manager{"a question": asking(onLive), "a summary": inPlace(t, 2)} {
		model := scripted.New(failing(assert.AnError, 2, look("a"), look("b"), "notes", "42"))
		a, err := agent.New(agent.Config{Policy: model, Env: environment(t, envConfig{}), Context: m, MaxSteps: 9})
		require.NoError(t, err)
		_, err = a.Play(t.Context(), agent.Expansion{Branch: "0"})
		assert.ErrorIs(t, err, assert.AnError, name)
	}
}

func TestAQuestionAfterARewriteBeginsARowWithTheTools(t *testing.T) {
	w := evenWalk(2, 10)
	s := w.play(t, agent.Config{}, recent(t, 2, contexts.Turns{Every: 2}), asking(onLive))
	assert.Equal(t, "tt f t", rowTags(s))
	assert.Equal(t, []int{1}, w.shown(w.foldPrompts[0]))
	assert.Contains(t, w.foldPrompts[0], "Read a page.")
}

func TestAFollowUpWithoutTheCallOfTheReplyBeginsARow(t *testing.T) {
	w := evenWalk(2, 10)
	w.notes = []string{look("9.9"), "notes"}
	assert.Equal(t, "ttf f t", rowTags(w.play(t, agent.Config{}, asking(onLive, followUp))))
}

// The template would drop the reasoning before a request for notes. So only the ids of the given turns have it.
func TestNotesAfterGivenTurnsAreAskedAsAfterSampledOnes(t *testing.T) {
	for name, m := range map[string]contexts.Manager{"a question": asking(onLive), "a summary": inPlace(t, 2)} {
		t.Run(name, func(t *testing.T) {
			w := evenWalk(2, 10)
			w.before = "<think>hmm</think>"
			w.wrap = withTemplate(t, "")
			a := w.agent(t, agent.Config{}, m)
			two := steps(t, a, start(t, a), 2)
			sampled := steps(t, a, two, 2)
			given := steps(t, a, two.AsGiven(), 2)
			assert.Equal(t, "f t", trainedRows(given), "given turns are not trained")
			assert.Equal(t, w.foldPrompts[0], w.foldPrompts[1])
			assert.Equal(t, 2, strings.Count(w.foldPrompts[1], "hmm"))
			assert.Equal(t, told(sampled), told(given))
			assert.Equal(t, 4, given.Steps())
		})
	}
}

func TestEachQuestionOfEachBranchHasItsOwnSeed(t *testing.T) {
	seeds := map[int64]bool{}
	for _, branch := range []string{"0", "1"} {
		a := evenWalk(4, 10).agent(t, agent.Config{}, asking(afresh, afresh))
		path, err := a.Play(t.Context(), agent.Expansion{Branch: branch})
		require.NoError(t, err)
		for _, turn := range foldTurns(path[0].State) {
			seeds[turn.Sampling.Seed] = true
		}
	}
	assert.Len(t, seeds, 8, "two branches have two folds of two questions")
}

// inReply asks once, after the first segment.
type inReply struct{ asker }

func (m inReply) Abilities() contexts.Abilities {
	can := m.asker.Abilities()
	can.InReply = true
	return can
}

func (inReply) ShouldCompact(s rollout.State, _ policy.Prompt, _ contexts.Agent) bool {
	return s.Len() == 1
}

func TestAQuestionInsideAReplyDoesNotShowIt(t *testing.T) {
	w := evenWalk(1, 1)
	s := w.play(t, agent.Config{}, contexts.Segments{Tokens: 1000}.EndingAt("</tool_call>"), inReply{asking(onLive)})
	assert.Equal(t, "t f tt", rowTags(s))
	assert.NotContains(t, w.foldPrompts[0], "0.0")
	assert.Equal(t, []string{`assistant: {"page": "0.0"}`, "tool: (0.0 x 0.0)", "assistant: 42"}, told(s))
}

func TestAFollowUpInPlaceHasWhatItsRowHasLeft(t *testing.T) {
	s := evenWalk(2, 10).play(t, agent.Config{MaxResponseTokens: 1000}, asking(onLive, limitedTo(1000, followUp)))
	require.Equal(t, "ttff t", rowTags(s))
	turns := slices.Collect(s.Turns())
	used := turns[3].PrefixLen - turns[0].PrefixLen
	assert.Equal(t, 1000-used, turns[3].Sampling.MaxTokens)
}
