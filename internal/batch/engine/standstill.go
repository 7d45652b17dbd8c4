package engine

import (
	"context"
	"slices"

	"focus/env/reward"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/standstill"
	"focus/rollout"
)

// standstills tells the user of the standstills that have touched some work. A nil *standstills sees none.
type standstills struct {
	watcher  *standstill.Watcher
	warnings *notice.Channel
}

// fromNow returns a function that returns [standstill.Err] if the process has stood still since this call.
func (s *standstills) fromNow() (check func() error) {
	if s == nil {
		return func() error { return nil }
	}
	stoodStill := s.watcher.FromNow()
	return func() error {
		err := stoodStill()
		if err != nil {
			s.warnings.Warn(notice.Standstill, "the job stood still, as when it is suspended. The rollouts and rewards that were under way "+
				"are repeated, and a time limit that ran out meanwhile does not count")
		}
		return err
	}
}

// askUndisturbed is [rewardScorer.ask], but it repeats a call during which the process has stood still.
func (j *rewardScorer) askUndisturbed(ctx context.Context, p Reward, samples []reward.Sample) []reward.Score {
	// The first call can have changed the environment's object, as a reward that empties its log does. So the group
	// must be played again.
	hasSession := slices.ContainsFunc(samples, func(s reward.Sample) bool { return s.Session != "" })
	mayReadEnv := p.ReadsEnv || p.TakesEpisode
	canRepeat := !hasSession || !mayReadEnv
	for repeats := 0; ; repeats++ {
		check := j.standstills.fromNow()
		scores := j.ask(ctx, p, samples)
		err := check()
		if err == nil || ctx.Err() != nil {
			return scores
		}
		if !canRepeat || repeats == standstill.MaxRepeats {
			f := blame.Failure(blame.Outage, standstill.Cause, err)
			return slices.Repeat([]reward.Score{{Failure: f}}, len(samples))
		}
	}
}

// lostToStandstill reports whether the group must be played again, because a standstill has cost a rollout one of its
// rewards. After too many such plays it is an ordinary outage, so the group comes to an end.
func (a *openGroup) lostToStandstill(s *rollout.State) bool {
	isLost := func(p rollout.Part) bool { return p.Failure != nil && p.Failure.Cause == standstill.Cause }
	return a.tries.forStandstill < standstill.MaxRepeats && slices.ContainsFunc(s.Parts, isLost)
}
