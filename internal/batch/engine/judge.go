package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"focus/env/reward"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/host/account"
	"focus/internal/turn/scoring"
	"focus/rollout"
	"focus/search"
)

// Reward is one reward of a job file.
type Reward struct {
	reward.Reward
	// Weight is the factor of the reward's value in the sum of all rewards.
	Weight float64
	// Uncounted says that the reward's values are only recorded, and not added to the rollout's reward; see
	// [rollout.Part].
	Uncounted bool
	// OnError says what a rollout gets if the reward breaks: 0 with [scoring.OnErrorZero], and no reward with
	// [scoring.OnErrorSkip]. If it is empty, the job stops with a [BrokenError], which names Section.
	OnError, Section string
	// Text chooses the text that the reward reads: [TextAnswer], [TextReply], [TextPromptAndReply], or
	// empty for its default.
	Text string
	// FindsAnswer says that only a right answer gets a value above 0.
	FindsAnswer bool
	// NeedsSingle says that the reward works only for rollouts of one reply, because it would take an observation in
	// its text for the answer.
	NeedsSingle bool
}

// Judged reports whether the source has rewards of its own, which replace the environment's rewards.
func (s *Source) Judged() bool {
	return slices.ContainsFunc(s.Rewards, func(r Reward) bool { return !r.Uncounted })
}

// causeRewardPanic is the cause if the whole of a reward's Score panics.
const causeRewardPanic = "reward_panic"

// rewardScorer computes the rewards of rollouts that have ended.
type rewardScorer struct {
	rewards []Reward
	// text turns ids into text, without special tokens.
	text func([]rollout.TokenID) string
	// sequences writes an episode as one sequence of ids, for the rewards that read tokens.
	sequences *sequencer
	seed      Seed
	// early says that each rollout gets its rewards when it ends, because the search
	// strategy reads them. Otherwise all rollouts of a task get them together.
	early bool
	// zeroesEnv says that the environment has `on_error: zero`, so the reward of a rollout can depend on its group.
	zeroesEnv bool
	// single says that the job has no environment, so that each rollout is one reply.
	single bool
	// retries is how often a reward is called again after an outage of a service that it uses.
	retries int
	// decode turns ids into text, with special tokens. hasTools says that the environment offers tools.
	decode   func([]rollout.TokenID) (string, []int)
	hasTools bool
	// multiTurn says that the source's environment can answer a reply, so that a rollout can have several turns.
	multiTurn   bool
	warnings    *notice.Channel
	standstills *standstills
}

// together reports whether the rollouts of a task get their rewards together, after the last one.
func (j *rewardScorer) together() bool { return (len(j.rewards) > 0 || j.zeroesEnv) && !j.early }

// tree sets the rewards of all rollouts of a tree. A reward can compare the rollouts of a call, as a majority vote
// does. So each hint gets a call of its own, or hinted rollouts would change the rewards of the others.
func (j *rewardScorer) tree(ctx context.Context, t *search.Tree) {
	plain, hinted := statesByHint(t)
	var wg sync.WaitGroup
	for _, states := range hinted {
		wg.Go(func() { j.score(ctx, ofHint, states...) })
	}
	j.score(ctx, ofWholeGroup, plain...)
	wg.Wait()
}

// score sets the rewards of the given rollouts of one task, and skips the rollouts that have not ended. The rewards see
// them in the given order. If ctx ends before all rewards are there, the rollouts are cancelled.
func (j *rewardScorer) score(ctx context.Context, why scoringReason, states ...*rollout.State) {
	states = slices.DeleteFunc(states, func(s *rollout.State) bool { return !s.Done() })
	played := len(states)
	states = slices.DeleteFunc(states, func(s *rollout.State) bool {
		// A rollout whose environment broke is not scored, because a reward would judge the bug and not the model.
		// A stopped rollout has its parts from [expansionRun.stopped].
		return !s.Reason().Scored() || s.BrokenEnd() != nil || s.Stop == rollout.StopLot
	})
	if len(states) == 0 || len(j.rewards) == 0 {
		return
	}
	defer account.Begin(ctx, account.Reward).End()
	j.warnIfAlone(why, played, len(states))
	samples, unrendered := j.samples(ctx, states)
	scores := make([][]reward.Score, len(j.rewards))
	// Rewards that are only recorded run last, so that they cannot change the others. All rewards get the same object
	// of the environment, and even to read its log can empty it.
	for _, uncounted := range []bool{false, true} {
		var wg sync.WaitGroup
		for i, p := range j.rewards {
			if unrendered != nil {
				scores[i] = slices.Repeat([]reward.Score{{Failure: unrendered}}, len(states))
			} else if p.Uncounted == uncounted {
				wg.Go(func() { scores[i] = j.askUndisturbed(ctx, p, j.samplesFor(p, samples)) })
			}
		}
		wg.Wait()
	}
	if ctx.Err() != nil {
		for _, s := range states {
			s.Stop = rollout.StopCancelled
		}
		return
	}
	for i, s := range states {
		s.Parts = make([]rollout.Part, len(j.rewards))
		for k, p := range j.rewards {
			s.Parts[k] = p.part(*s, withoutSecrets(secret.Of(ctx), scores[k][i]))
		}
	}
}

// ask calls one reward, and returns its score for each sample. A retry sends all samples again, because a
// reward can compare them.
func (j *rewardScorer) ask(ctx context.Context, p Reward, samples []reward.Sample) (scores []reward.Score) {
	var at int
	r := retrier{limit: j.retries, isFinal: isNoOutage}
	err := r.run(ctx, func(ctx context.Context) error {
		scores = p.safely(ctx, samples)
		for _, is := range []func(*rollout.Failure) bool{playedAgain, byNeighbour} {
			at = slices.IndexFunc(scores, func(s reward.Score) bool { return s.Failure != nil && is(s.Failure) })
			if at >= 0 {
				return scores[at].Failure
			}
		}
		return nil
	})
	if errors.Is(err, blame.ErrStillGone) {
		scores[at].Failure = blame.Failure(blame.Gone, scores[at].Failure.Cause, err)
	}
	return scores
}

func byNeighbour(f *rollout.Failure) bool { return blame.Of(f) == blame.Neighbour }

// safely calls the reward. If it panics or returns the wrong number of scores, each sample gets a failure.
func (p Reward) safely(ctx context.Context, samples []reward.Sample) (out []reward.Score) {
	broken := func(cause, format string, args ...any) []reward.Score {
		f := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: cause, Detail: fmt.Sprintf(format, args...)}
		return slices.Repeat([]reward.Score{{Failure: f}}, len(samples))
	}
	defer func() {
		if r := recover(); r != nil {
			out = broken(causeRewardPanic, "%v", r)
		}
	}()
	out = p.Score(ctx, samples)
	if len(out) != len(samples) {
		return broken(reward.CauseWrongLength, "%d scores for %d rollouts", len(out), len(samples))
	}
	return out
}

func (p Reward) part(end rollout.State, s reward.Score) rollout.Part {
	out := rollout.Part{Name: p.Name, Weight: p.Weight, Uncounted: p.Uncounted, Value: s.Value, Report: s.Report, Hack: s.Hack, Failure: s.Failure}
	out.MistakeTurn, out.Extra = scoring.CutMistake(s.Extra)
	if out.Failure == nil && s.Value != nil && !(math.Abs(*s.Value*p.Weight) <= rollout.MaxReward) {
		out.Failure = &rollout.Failure{Class: rollout.FailureTask, Cause: reward.CauseNotANumber, Detail: fmt.Sprintf("the value is %v", *s.Value)}
	}
	if err := scoring.CheckAgents(s.Agents, p.Weight); out.Failure == nil && err != nil {
		out.Failure = &rollout.Failure{Class: rollout.FailureTask, Cause: reward.CauseNotANumber, Detail: err.Error()}
	}
	if out.Failure == nil {
		out.Value, out.Failure = scoring.OfRollout(end, s.Value, s.Agents)
	}
	if out.Failure == nil {
		out.Agents = s.Agents
		return out
	}
	out.Value = nil
	if p.OnError == scoring.OnErrorZero && out.Failure.Class == rollout.FailureTask {
		out.Value = new(float64)
	}
	return out
}

// withoutSecrets hides the secrets of the job in what a reward says about its score.
func withoutSecrets(secrets *secret.Set, s reward.Score) reward.Score {
	if hidden := secrets.Hide(string(s.Extra)); hidden != string(s.Extra) {
		if s.Extra = []byte(hidden); !json.Valid(s.Extra) {
			s.Extra = nil
		}
	}
	s.Report = secrets.Hide(s.Report)
	s.Failure = secrets.Failure(s.Failure)
	return s
}
