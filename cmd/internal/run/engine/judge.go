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
	"focus/internal/account"
	"focus/internal/blame"
	"focus/internal/notice"
	"focus/internal/scoring"
	"focus/internal/secret"
	"focus/rollout"
	"focus/search"
)

// Reward is one reward of a job file.
type Reward struct {
	reward.Reward
	// Weight is multiplied with the value.
	Weight float64
	// Uncounted says that the values are only recorded; see [rollout.Part].
	Uncounted bool
	// OnError is [ZeroOnError] or empty.
	OnError string
	// Text is the key `text`: [TextAnswer], [TextReply], [TextPromptAndReply] or empty.
	Text string
	// FindsAnswer says that only a right answer gets a value above 0.
	FindsAnswer bool
	// ComparesWhole says that any other text in the answer makes it wrong.
	ComparesWhole bool
	// NeedsSingle says that the reward would take an observation in its text for the answer.
	NeedsSingle bool
}

// Judged reports whether the rewards of the source replace those of the environment.
func (s *Source) Judged() bool {
	return slices.ContainsFunc(s.Rewards, func(r Reward) bool { return !r.Uncounted })
}

// ZeroOnError gives the value 0 if the reward breaks because of the model's text.
const ZeroOnError = "zero"

// judge computes the rewards of rollouts that have ended.
type judge struct {
	rewards []Reward
	// text is that of the policy's abilities.
	text func([]rollout.TokenID) string
	// sequences gives the ids of an episode.
	sequences *sequencer
	seed      Seed
	// early says that each rollout gets its rewards when it ends, because the search
	// strategy reads them. Otherwise all rollouts of a task get them together.
	early bool
	// single says that the job has no environment, so that each rollout is one reply.
	single bool
	// retries is how often a reward is asked again after an outage behind it.
	retries int
	// decode is that of the policy's abilities, and hasTools that of the [Source].
	decode   func([]rollout.TokenID) (string, []int)
	hasTools bool
	// multiTurn is that of the [Source].
	multiTurn bool
	warnings  *notice.Channel
}

// together reports whether the rollouts of a task get their rewards together, after the last one.
func (j *judge) together() bool { return len(j.rewards) > 0 && !j.early }

// tree sets the rewards of all rollouts of a tree. A reward can compare the rollouts of a call, as a majority vote
// does. So each hint gets a call of its own, or hinted rollouts would change the rewards of the others.
func (j *judge) tree(ctx context.Context, t *search.Tree) {
	plain, hinted := statesByHint(t)
	var wg sync.WaitGroup
	for _, states := range hinted {
		wg.Go(func() { j.score(ctx, ofHint, states...) })
	}
	j.score(ctx, ofWholeGroup, plain...)
	wg.Wait()
}

// score sets the rewards of rollouts of one task, as far as they have ended. The rewards see
// them in this order. If ctx ends before all rewards are there, the rollouts are cancelled.
func (j *judge) score(ctx context.Context, why occasion, states ...*rollout.State) {
	states = slices.DeleteFunc(states, func(s *rollout.State) bool {
		// A broken environment has cut the episode short, so a reward would judge the bug and not the model.
		return !s.Done() || !s.Reason().Scored() || s.BrokenEnd() != nil
	})
	if len(states) == 0 || len(j.rewards) == 0 {
		return
	}
	defer account.Begin(ctx, account.Reward).End()
	j.warnIfAlone(why, len(states))
	samples, unrendered := j.samples(ctx, states)
	scores := make([][]reward.Score, len(j.rewards))
	// Observers come last. All rewards get one object of the environment, and even to read its log can empty it.
	for _, uncounted := range []bool{false, true} {
		var wg sync.WaitGroup
		for i, p := range j.rewards {
			if unrendered != nil {
				scores[i] = slices.Repeat([]reward.Score{{Failure: unrendered}}, len(states))
			} else if p.Uncounted == uncounted {
				wg.Go(func() { scores[i] = j.ask(ctx, p, j.samplesFor(p, samples)) })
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

// ask returns the scores of a reward. A retry sends all samples again, because a reward can compare them.
func (j *judge) ask(ctx context.Context, p Reward, samples []reward.Sample) (scores []reward.Score) {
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

// safely calls the reward. One that panics or returns too few scores has broken.
func (p Reward) safely(ctx context.Context, samples []reward.Sample) (out []reward.Score) {
	broken := func(cause, format string, args ...any) []reward.Score {
		f := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: cause, Detail: fmt.Sprintf(format, args...)}
		return slices.Repeat([]reward.Score{{Failure: f}}, len(samples))
	}
	defer func() {
		if r := recover(); r != nil {
			out = broken("reward_panic", "%v", r)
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
	if p.OnError == ZeroOnError && out.Failure.Class == rollout.FailureTask {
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
