package job

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset/taskfile"
	"focus/env"
	"focus/internal/batch/adviser"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// unscoredLoss counts the rollouts that have ended without a reward, if the job needs one.
func (r *running) unscoredLoss(t *tally.Tally) adviser.Loss {
	l := adviser.UnscoredLoss(t)
	// With a teacher, a job learns without rewards. If such a job has no rewards at all, that is on purpose.
	if d := r.live.Algorithm.Estimate.distill; d.Only || d.Weight != 0 && t.Scored == 0 {
		l.Lost = 0
		l.Rollouts = 0
	}
	return l
}

// warnOfJob gives the warnings that follow from the job's settings alone, before the run starts. Most of them concern
// training.
func (l *Live) warnOfJob() {
	channel := l.Plan.Warnings
	if s := l.Algorithm.Strategy; s.Budget.WallTime > 0 && s.Order != search.Arrival {
		channel.Warn(notice.Irreproducible, "search.budget.wall_time makes the run irreproducible: the same job will give other trees next time")
	}
	adviser.WarnOfSampling(channel, l.Plan.Config.Sampling.params(), l.Plan.Config.Arrays)
	channel.Warn(notice.MixShares, l.Schedule.unreachedTasksWarning())
	channel.Warn(notice.KeyUnused, l.Schedule.unusedMaxRest())
	channel.WarnAbout(notice.KeyUnused, "response_template", l.Sources.unusedResponseTemplate(l.Model.Can))
	channel.WarnAbout(notice.KeyUnused, "value", l.advisor.unusedValues())
	channel.WarnAbout(notice.KeyUnused, "gamma", l.advisor.unusedGamma(tally.Shapes{}))
	channel.Warn(notice.GradientBiased, l.advisor.firstBiasWarning())
	channel.Warn(notice.TeacherTemperature, l.teachers.temperatureWarning())
	if keys := l.Plan.secrets.Keys; len(keys) > 0 {
		channel.Warn(notice.SecretMasked, fmt.Sprintf("the run has %s in the place of what looks like a password or a key in %s; see `focus help operation`", secret.Mask, strings.Join(keys, ", ")))
	}
	channel.Warn(notice.NoAdvantage, l.advisor.noAdvantageWarning())
}

// warn gives the warnings that follow from the run so far.
func (r *running) warn(p rundir.Progress, at adviser.Stage) {
	channel := r.live.Plan.Warnings
	r.live.Gather()
	channel.Warn(notice.ServerGone, GoneWarning(r.outageWait))
	if !r.Evaluates {
		r.warnOfEvents(p)
	}
	r.warnOfCounts(p, at)
	if at >= adviser.Stopped {
		r.constantRewards.WarnAtEnd(channel, &p.Tally)
	}
	r.constantRewards.Warn(channel, &p.Tally)
}

// warnOfEvents gives the warnings for which one case is enough.
func (r *running) warnOfEvents(p rundir.Progress) {
	channel := r.live.Plan.Warnings
	adviser.WarnOfFailures(channel, &p.First)
	channel.WarnAbout(notice.ServerUnused, "down", replicaWarning(p))
	channel.Warn(notice.TaskSkipped, r.skipWarning())
	channel.Warn(notice.TimeLimit, r.live.Plan.timeLimitWarning(p))
	channel.WarnAbout(notice.ServerUnused, "stale", staleWarning(p))
	channel.Warn(notice.GradientBiased, r.live.advisor.biasWarning(p.Risks))
	adviser.WarnOfMistakes(channel, &p.First)
}

// GoneWarning says which server the job waits for. It is empty if it does not wait.
func GoneWarning(outageWait *blame.OutageWait) string {
	n, longest := outageWait.Waiting()
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("a server is gone or overloaded; the job waits for it up to %s (run.outage_wait): %v", outageWait.Limit, longest.Err)
}

// skipWarning names the first task that was left out. It is empty if none was.
func (r *running) skipWarning() string {
	n, first := r.files.Skipped.Count()
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("rows are skipped; %s lists them. The first: %s", filepath.Join(r.Out, rundir.SkippedName), first)
}

// Gather copies into the job's channel the warnings that the policy, the datasets and the environments have collected
// in lists of their own, and gives the warnings about teachers. It also works if the job is only partly open.
func (l *Live) Gather() {
	channel := l.Plan.Warnings
	adviser.GatherFromPolicy(channel, l.Model.Can)
	for _, s := range l.Sources {
		if set, ok := s.Tasks.(*taskfile.Set); ok && set != nil {
			s.Plan.gatherFromTasks(set, channel)
		}
		if s.Env != nil {
			adviser.GatherFromEnv(channel, s.Env.Abilities())
		}
		l.teachers.warn(s)
	}
}

// pictureTokenLoss counts the rollouts in which the model has sampled a token that only an image may have.
func pictureTokenLoss(e *tally.Ends) adviser.Loss {
	n := e.Stops[rollout.StopPictureToken]
	text := fmt.Sprintf("%d of %d rollouts ended because the model sampled a token that only an image may have. They are scored, but not trained; see `focus help images`", n, e.Finished)
	l := adviser.LossOfRollouts(notice.PictureToken, "", n, e.Finished, text)
	l.StopsAtOnce = true
	return l
}

// timeLimitWarning returns a warning if a tool or a rollout has reached its time limit. That counts as a mistake of the
// model, but focus cannot always tell a slow call from an overloaded machine. Otherwise the result is empty.
func (p *Plan) timeLimitWarning(now rundir.Progress) string {
	lateCalls, ended := now.Visible[env.CauseToolTimeout], now.Stops[rollout.StopTimeLimit]
	if lateCalls == 0 && ended == 0 {
		return ""
	}
	if lateCalls == 0 && tally.CountRows.In(now.Gateway) > 0 {
		return p.worded("a rollout reached its time limit, which counts as a mistake of the model. If the program is only slow, raise player.timeout")
	}
	key := "env.limits.call_time"
	if ended > 0 && gjson.GetBytes(p.JSON, "env.limits.episode_time").Exists() {
		key = "env.limits.episode_time"
	}
	return p.worded("a tool reached its time limit, which counts as a mistake of the model. If the tool is only slow, raise " + key)
}

// replicaWarning names the first server of the policy that gets no more requests because it has failed, while other
// servers work. Otherwise the result is empty.
func replicaWarning(p rundir.Progress) string {
	down := slices.IndexFunc(p.Servers, func(s policy.Server) bool { return s.State == policy.ServerDown && s.Ejections > 0 })
	if down < 0 || !slices.ContainsFunc(p.Servers, func(s policy.Server) bool { return s.State == policy.ServerUp }) {
		return ""
	}
	return fmt.Sprintf("the job goes on without server %s until it works: %s", p.Servers[down].URL, p.Servers[down].Reason)
}

// staleWarning names the first server of the policy that has come back with older weights, if no server works.
// Otherwise the result is empty.
func staleWarning(p rundir.Progress) string {
	if slices.ContainsFunc(p.Servers, func(s policy.Server) bool { return s.State == policy.ServerUp }) {
		return ""
	}
	for _, s := range p.Servers {
		if s.State == policy.ServerStale && s.Ejections > 0 {
			return fmt.Sprintf("server %s is back, but gets no work: it %s", s.URL, s.Reason)
		}
	}
	return ""
}
