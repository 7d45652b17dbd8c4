package engine_test

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/batch/engine"
	"focus/internal/fault/blame"
	"focus/internal/turn/scoring"
	"focus/policy/scripted"
	"focus/rollout"
)

// scoredBy adds a reward to the job.
func scoredBy(weight float64, score func([]reward.Sample) []reward.Score) setting {
	return func(j *job) {
		j.source.Rewards = append(j.source.Rewards, engine.Reward{Weight: weight,
			Name:  fmt.Sprint("reward", len(j.source.Rewards)),
			Score: func(_ context.Context, samples []reward.Sample) []reward.Score { return score(samples) }})
	}
}

// scores adds a reward with a fixed answer. So it breaks if it gets another number of rollouts.
func scores(weight float64, answer ...reward.Score) setting {
	return scoredBy(weight, func([]reward.Sample) []reward.Score { return slices.Clone(answer) })
}

func value(v float64) reward.Score { return reward.Score{Value: &v} }

func values(all ...float64) setting {
	var answer []reward.Score
	for _, v := range all {
		answer = append(answer, value(v))
	}
	return scores(1, answer...)
}

// onErrorZero is for the first reward.
func onErrorZero(j *job) { j.source.Rewards[0].OnError = scoring.OnErrorZero }

func onErrorSkip(j *job) { j.source.Rewards[0].OnError = scoring.OnErrorSkip }

// recorded adds a reward that keeps its samples.
func recorded(into *[]reward.Sample) setting {
	return scoredBy(1, func(samples []reward.Sample) []reward.Score {
		*into = append(*into, samples...)
		return slices.Repeat([]reward.Score{value(1)}, len(samples))
	})
}

func TestTheRewardsOfAJob(t *testing.T) {
	var (
		two      = tree{won, won}
		second   = func(s reward.Score) setting { return scores(1, value(4), s) }
		raises   = second(reward.Score{Value: new(9.0), Failure: raised})
		crashes  = second(reward.Score{Failure: &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: "crash"}})
		panics   = scoredBy(1, func([]reward.Sample) []reward.Score { panic("a bug") })
		noReward = rows{"4: +0", "none: no credit"}
		zero     = rows{"4: +2", "0: -2"}
		neither  = rows{"none: no credit", "none: no credit"}
	)
	crashWithNaN := value(math.NaN())
	crashWithNaN.Agents = rollout.AgentScores{"x": crashWithNaN.Value}
	crashWithNaN.Failure = rollout.InfrastructureFailure(errBug, "crash")
	calls := 0
	recovers := scoredBy(1, func([]reward.Sample) []reward.Score {
		calls++
		if calls == 1 {
			return []reward.Score{{Failure: raised}, {Failure: blame.Failure(blame.Outage, "down", errOutage)}}
		}
		return []reward.Score{value(4), value(0)}
	})
	checkRows(t, []rowsCase{
		{"a weighted sum", two, settings{values(5, 3), scores(-0.5, value(2), value(6))}, zero},
		{"one does not apply", two, settings{scores(1, reward.Score{}, reward.Score{}), values(4, 0)}, zero},
		{"none applies", two, settings{scores(1, reward.Score{}, reward.Score{}), onErrorZero}, neither},
		{"None beside a number under on_error zero", two, settings{second(reward.Score{}), onErrorZero}, zero},
		{"None beside a number under on_error skip", two, settings{second(reward.Score{}), onErrorSkip}, noReward},
		{"one of two raises", two, settings{raises, values(0, 2), onErrorSkip}, noReward},
		{"on_error zero is for one part", two, settings{raises, values(0, 2), onErrorZero}, rows{"4: +1", "2: -1"}},
		{"a held group is written if the reward has worked", two, settings{raises, onErrorZero, wholeRun}, zero},
		{"NaN", two, settings{second(value(math.NaN())), onErrorSkip}, noReward},
		{"NaN under on_error zero", two, settings{second(value(math.NaN())), onErrorZero}, zero},
		{"too large with its weight", two, settings{scores(4, value(1), value(-rollout.MaxReward/2)), onErrorSkip}, noReward},
		{"a crash is never 0", two, settings{crashes, onErrorZero}, noReward},
		{"nor is one beside NaN", two, settings{second(crashWithNaN), onErrorZero}, noReward},
		{"a panic", two, settings{panics, onErrorSkip}, neither},
		{"too few scores", two, settings{values(1), onErrorSkip}, neither},
		{"too many scores", two, settings{values(1, 2, 3), onErrorSkip}, neither},
		{"all are scored again after an outage", two, settings{recovers}, zero},
	})
}

func TestARewardGetsTheWholeGroupUnlessTheSearchReadsRewards(t *testing.T) {
	counts := scoredBy(1, func(samples []reward.Sample) []reward.Score {
		return slices.Repeat([]reward.Score{value(float64(len(samples)))}, len(samples))
	})
	for reads, together := range map[bool]float64{false: 3, true: 1} {
		j := play(t, tree{lost, lost, lost}, counts, func(j *job) { j.script.readsRewards = reads })
		require.Len(t, j.rows.Samples, 3)
		for _, s := range j.rows.Samples {
			assert.Equal(t, &together, s.Reward)
			assert.Equal(t, reads, s.OutcomeAdaptive)
		}
	}
}

func TestARowExplainsItsReward(t *testing.T) {
	hack := &rollout.Hack{Name: "skips_tests"}
	score := reward.Score{Value: new(3.0), Hack: hack, Extra: []byte(`{"found": 7, "mistake_turn": 0}`)}
	info := play(t, tree{won}, scores(2, score)).rows.Samples[0].Info
	assert.Equal(t, hack, info.Hack)
	require.Len(t, info.Rewards, 1)
	assert.Equal(t, new(3.0), info.Rewards[0].Value, "without its weight")
	assert.JSONEq(t, `{"found": 7}`, string(info.Rewards[0].Extra))
}

// says samples a text after a prompt, both with the chat template.
func says(prompt, sampled string, edit func(*rollout.Turn)) move {
	return turn(func(t *rollout.Turn) {
		t.Context = rollout.NewTokens(scripted.Encode(prompt + sampled)...)
		t.PrefixLen = len(scripted.Encode(prompt))
		t.Logprobs = make([]float32, len(t.Sampled()))
		edit(t)
	})
}

func TestTheTextThatARewardGets(t *testing.T) {
	const (
		prompt = "<|im_start|>user\nq<|im_end|>\n<|im_start|>assistant\n"
		first  = "look<|im_end|>"
		gap    = "\n<|im_start|>user\ndoor<|im_end|>\n<|im_start|>assistant\n"
		last   = "<think>41?</think>42<|im_end|>"
		plain  = "look\nuser\ndoor\nassistant\n<think>41?</think>42"
	)
	looks := func(version int, prompt string) move {
		return says(prompt, first, func(t *rollout.Turn) {
			t.ContextVersion = version
			t.Reply = new(rollout.Assistant("look"))
			t.Transition.Observations = []rollout.Message{rollout.User("door")}
		})
	}
	answers := func(version int, prompt string) move {
		return says(prompt, last, func(t *rollout.Turn) {
			t.ContextVersion = version
			t.Reply = &rollout.Message{Role: rollout.RoleAssistant, Reasoning: "41?", Content: "42"}
			t.Transition = &rollout.Transition{Done: true, Observations: []rollout.Message{rollout.User("right")}}
		})
	}
	notes := turn(func(t *rollout.Turn) {
		t.Tag = rollout.TagFold
		t.Transition = nil
		t.Accepted = true
		t.Reply = new(rollout.Assistant("notes"))
	})
	edited := "hint" + prompt
	for _, c := range []struct {
		name    string
		rollout edge
		edits   bool
		notes   []string
	}{
		{"one sequence", root(looks(0, prompt), answers(0, prompt+first+gap)), false, nil},
		{"a given turn", root(looks(0, prompt), asGiven, answers(0, prompt+first+gap)), false, nil},
		{"a fold between replies", root(looks(0, prompt), notes, answers(1, edited)), false, []string{"notes"}},
		{"a fold before them", root(notes, looks(1, edited), answers(1, edited+first+gap)), false, []string{"notes"}},
		{"a manager edits prompts", root(looks(0, edited), answers(0, edited+first+"hint"+gap)), true, nil},
	} {
		for key, want := range map[string]*string{
			"": nil, "answer": new("42"), "reply": new(plain), "prompt_and_reply": new(prompt + first + gap + last),
		} {
			t.Run(c.name+"/"+key, func(t *testing.T) {
				var got, other []reward.Sample
				j := play(t, tree{c.rollout}, recorded(&got), recorded(&other), func(j *job) {
					j.source.Rewards[0].Text = key
					j.source.Rewards[1].NoText = true
					j.source.Manager.Edits = c.edits
				})
				require.NoError(t, j.err)
				assert.Equal(t, want, got[0].Chosen)
				assert.Equal(t, plain, got[0].Text)
				assert.Equal(t, scripted.Encode(prompt), got[0].PromptTokens)
				assert.Equal(t, scripted.Encode(first+gap+last), got[0].Tokens)
				assert.Equal(t, c.notes, got[0].Notes)
				assert.Equal(t, "42", other[0].Answer(), "the key of one reward changes no other")
			})
		}
	}
}

func TestWhatARewardLearnsOfTheEnd(t *testing.T) {
	timedOut := answered(rollout.Transition{Done: true, Stop: rollout.StopTimeLimit, Session: "s1"})
	cutAndPrinted := func(s rollout.State) rollout.State {
		s.Truncated = true
		s.Output = new("printed")
		return s
	}
	var got []reward.Sample
	play(t, tree{root(badNotes, step(2), end(1)), root(timedOut), root(cutAndPrinted, unscored)}, recorded(&got))
	var ends []reward.Sample
	seeds := map[int64]bool{}
	for _, s := range got {
		seeds[s.Seed] = true
		ends = append(ends, reward.Sample{
			Stop: s.Stop, Truncated: s.Truncated, Outcome: s.Outcome, Session: s.Session, Output: s.Output,
		})
	}
	assert.Equal(t, []reward.Sample{
		{Stop: rollout.StopEnvDone, Outcome: new(3.0)},
		{Stop: rollout.StopTimeLimit, Truncated: true, Session: "s1"},
		{Stop: rollout.StopEnvDone, Truncated: true, Output: new("printed")},
	}, ends)
	assert.Len(t, seeds, 3, "each rollout has its own seed")
}

func TestWhatARewardLearnsOfTheEnvironment(t *testing.T) {
	single := func(j *job) { j.source.Single = true }
	rowTools := func(j *job) { j.task.Tools = []rollout.ToolSchema{{Name: "look"}} }
	type facts struct{ single, tools, multiTurn bool }
	for _, c := range []struct {
		name string
		with settings
		want facts
	}{
		{"there is none", settings{single}, facts{single: true}},
		{"the row has tools", settings{single, rowTools}, facts{}},
		{"it has tools", settings{func(j *job) { j.source.HasTools = true }}, facts{tools: true}},
		{"it can answer", settings{func(j *job) { j.source.MultiTurn = true }}, facts{multiTurn: true}},
	} {
		var got []reward.Sample
		play(t, tree{won}, append(c.with, recorded(&got))...)
		assert.Equal(t, c.want, facts{got[0].Single, got[0].EnvHasTools, got[0].MultiTurn}, c.name)
	}
}

func TestARolloutWithoutAReplyHasAnEmptyAnswer(t *testing.T) {
	var got []reward.Sample
	play(t, tree{root(badNotes, stopped(rollout.StopFoldFailed, rollout.Transition{}))}, recorded(&got))
	require.Len(t, got, 1)
	assert.Equal(t, []rollout.Message{rollout.User("q")}, got[0].Prompt)
	assert.Empty(t, got[0].Answer())
}

func TestTheTextOfASingleReplyHasItsReasoning(t *testing.T) {
	thinks := says("q", "<think>41?</think>42", func(t *rollout.Turn) {
		t.Reply = &rollout.Message{Role: rollout.RoleAssistant, Reasoning: "41?", Content: "42"}
		t.Transition.Done = true
	})
	var got []reward.Sample
	play(t, tree{root(thinks)}, recorded(&got))
	assert.Equal(t, "<think>41?</think>42", got[0].Text)
	assert.Equal(t, "42", got[0].Answer())
}

func TestARewardThatIsCancelledGivesNoZero(t *testing.T) {
	j := play(t, tree{won}, func(j *job) {
		stop := make(chan struct{})
		j.config.Stop = stop
		waits := func(ctx context.Context, _ []reward.Sample) []reward.Score {
			close(stop)
			<-ctx.Done()
			return []reward.Score{{Failure: raised}}
		}
		j.source.Rewards = []engine.Reward{{Weight: 1, Score: waits}}
	}, onErrorZero)
	assert.ErrorIs(t, j.handedBack, engine.ErrDropped)
	assert.Empty(t, j.rows.Samples)
}

func TestARewardReadsNoToolOfTheContextManager(t *testing.T) {
	tools := []rollout.ToolSchema{{Name: "look"}, {Name: "forget"}}
	var got []reward.Sample
	play(t, tree{won}, recorded(&got), func(j *job) {
		j.script.can.Tools = func(rollout.Task) []rollout.ToolSchema { return tools }
		j.source.Manager = engine.ManagerTrace{Edits: true, Tools: 1}
	})
	want, err := scripted.NewChat().Prepare([]rollout.Message{rollout.User("q")}, tools[:1])
	require.NoError(t, err)
	assert.Equal(t, want.Tokens.Slice(), got[0].PromptTokens)
}

func TestARewardReadsAWholeReplyAfterARewriteInsideIt(t *testing.T) {
	rest := says("notes", "b", func(t *rollout.Turn) {
		t.UnbrokenPrompt = new(rollout.NewTokens('q', 'a'))
		t.Transition.Done = true
	})
	var got []reward.Sample
	play(t, tree{root(segment, rest)}, recorded(&got))
	assert.Equal(t, "ab", got[0].Text)
}

func TestAProgramIsMultiTurnIfItOffersTools(t *testing.T) {
	for want, tools := range map[bool][]rollout.ToolSchema{false: nil, true: {{Name: "look"}}} {
		answer := turn(func(t *rollout.Turn) {
			t.Conversation = &rollout.Conversation{Name: "main", Tools: tools}
			t.Transition.Done = true
		})
		var got []reward.Sample
		play(t, tree{root(answer)}, recorded(&got), func(j *job) { j.source.Rewards[0].Text = engine.TextAnswer })
		assert.Equal(t, want, got[0].MultiTurn)
	}
}
