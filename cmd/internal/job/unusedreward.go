package job

import (
	"fmt"
	"slices"

	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/fault/notice"
	"focus/internal/sandbox"
	"focus/rollout"
)

// dropsEnvReward reports whether the source has rewards that count, and none of them reads the reward that the
// environment or the agent program gives.
func (s *Source) dropsEnvReward() bool {
	// If a reward looks for the model's answer, a number that an agent program returns is that answer, and not a
	// reward.
	returnsAnswer := s.Plan.hasProgram() && !s.needs.Terminal
	reads := func(r Reward) bool { return r.ReadsEnv || returnsAnswer && r.FindsAnswer }
	return s.Judged() && !slices.ContainsFunc(s.Rewards, reads)
}

// envScores reports whether it is known before any rollout that the environment gives a task a reward. A game, a
// server or a program may always return 0.
func (s *Source) envScores(task rollout.Task) bool {
	can := s.Env.Abilities()
	if opener, ok := can.Terminal.(*sandbox.TaskOpener); ok {
		return opener.Scored(task)
	}
	if can.Unscored || can.Moves && !can.OneMove || KindOf(&s.Plan.registry.Envs, s.Plan.Config.Env).Service {
		return false
	}
	return s.inPython() || can.Task != nil
}

// foreseeUnusedReward refuses the job, before a task is played, if the environment is known to give that task a reward which the
// job's key `reward` replaces.
func (s *Source) foreseeUnusedReward(task rollout.Task) {
	if s.envReward.RewardUnused && s.envScores(task) {
		s.warnOfUnusedReward()
	}
}

// unusedRewardSink refuses the job before it writes a group in which the job's key `reward` has replaced a reward of the
// environment that was not 0.
type unusedRewardSink struct {
	engine.Sink
	sources Sources
}

func (u unusedRewardSink) Write(g engine.Group) error {
	for _, s := range u.sources {
		if adviser.ReportOf(g.Report).Count.UnusedEnvReward.NotZero > 0 && s.Plan.Source == g.Task.Source {
			s.warnOfUnusedReward()
		}
	}
	return u.Sink.Write(g)
}

func (s *Source) warnOfUnusedReward() {
	what := "the reward of the environment"
	if s.Plan.hasProgram() && !s.needs.Terminal {
		what = "the number that the program returns"
	}
	if s.Plan.Source != "" {
		what += " in " + s.Plan.Source
	}
	s.Plan.Warnings.WarnAbout(notice.EnvRewardUnused, s.Plan.Source, fmt.Sprintf("%s would not count, because `reward` replaces it. "+
		"To add both, write %s. To leave it out, write %s", what, s.Plan.worded("`reward: [env, …]`"), s.Plan.worded("`reward: [{kind: env, weight: 0}, …]`")))
}
