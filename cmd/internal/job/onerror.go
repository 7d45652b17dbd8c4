package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/wiring"
	"focus/internal/config"
	"focus/internal/text/lazyregexp"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// This file connects the key on_error with the engine, which stops the job for broken code; see [engine.BrokenError].

// onErrorKey matches the keys that a user sets in answer to that stop.
var onErrorKey = lazyregexp.New(`^(mix\[\d+\]\.)?(env|reward(\[\d+\])?)\.on_error$`)

// mayChangeAtResume is [Plan.MayChange] with on_error. That key changes rewards, so a worker must not have its own.
func (p *Plan) mayChangeAtResume(key string) bool {
	return onErrorKey.MatchString(key) || p.MayChange(key)
}

// sameOnError refuses another on_error than a complete run began with, because its rows would not follow the new one. A
// run that began without the key may have got it at a resume.
func (p *Plan) sameOnError(dir string, old rundir.File) error {
	changed := p.changesSince(old.Config, p.Sources(), p.MayChange)
	changed = slices.DeleteFunc(changed, func(change string) bool {
		return !strings.Contains(change, `was "`+scoring.OnErrorZero) && !strings.Contains(change, `was "`+scoring.OnErrorSkip)
	})
	if len(changed) == 0 {
		return nil
	}
	return fmt.Errorf("resume %s: the run is complete, and %s. Start a new run with --reuse %[1]s --out NEW_FOLDER", dir, strings.Join(changed, "; "))
}

// readEnvOnError tells the engine what to do if the source's environment breaks. A built-in environment has no such key.
func (s *Source) readEnvOnError() {
	section := s.Plan.Config.Env
	if s.Plan.isGiven(section) {
		s.Plan.given.DescribeEnv(&s.Source)
		return
	}
	if s.Plan.registry.Envs.Key(section, "on_error") == nil {
		return
	}
	s.EnvSection = cmp.Or(section.Path(), "env")
	if value := section.Text("on_error"); scoring.CheckOnError(value) == nil {
		s.EnvOnError = value
	}
	s.EnvScores = s.inPython() && !s.Env.Abilities().Unscored
	s.EnvInGo = !s.inPython() && !KindOf(&s.Plan.registry.Envs, section).Service
	s.EnvDrops = wiring.DropsRollouts(s.Env)
}

// withOnError returns a reward that knows its place in the job. The reward `env` follows the environment's on_error,
// unless it has its own.
func (s *Source) withOnError(r Reward, section config.Section) Reward {
	r.Section = cmp.Or(section.Path(), "reward")
	r.IsOutcome = s.Plan.isOutcome(section)
	if r.IsOutcome {
		r.OnError = cmp.Or(r.OnError, s.EnvOnError)
	}
	return r
}

const (
	// hashedRowBytes is how much of a row tells it from another one with the same id, which a trainer may bring.
	hashedRowBytes = 4096
	// maxNoneReplies bounds the memory for the replies that an error may have to show.
	maxNoneReplies = 10_000
)

// noneSink stops the job at a task that gets None in one of its groups, and numbers in another. It sees the groups of
// all workers.
type noneSink struct {
	engine.Sink
	marks *rundir.Marks
	// replies has a reply that got None, by its mark.
	replies map[int64]string
}

// watchingNones returns s with the check of [noneSink], if a task of the job can have several groups.
func (r *running) watchingNones(s engine.Sink) (engine.Sink, error) {
	if p := r.live.Plan; !p.hasEpochs() && !p.Driven() {
		return s, nil
	}
	marks, err := rundir.OpenMarks(r.Out)
	return noneSink{s, marks, map[int64]string{}}, err
}

func (s noneSink) Write(g engine.Group) error {
	for _, a := range g.Applied {
		if err := s.compare(g.Task, a); err != nil {
			return err
		}
	}
	return s.Sink.Write(g)
}

// compare remembers what a reward has given to a group, unless an earlier group of the task contradicts it.
func (s noneSink) compare(t rollout.Task, a engine.Applied) error {
	markOf := func(what string) int64 {
		return rollout.DeriveSeed(what, a.Subject, t.Source, string(t.ID), string(t.Row[:min(len(t.Row), hashedRowBytes)]))
	}
	number, none := markOf("number"), markOf("none")
	switch {
	case a.HasNumber && s.marks.Has(none):
		return a.AcrossGroups(t, s.replies[none])
	case a.HasNumber:
		return s.marks.Add(number)
	case a.None == nil:
		return nil
	}
	// From now on the marks are stored, so that a resume stops at the same task again.
	if err := s.marks.Keep(); err != nil {
		return err
	}
	if s.marks.Has(number) {
		return a.AcrossGroups(t, a.None.Reply)
	}
	if len(s.replies) < maxNoneReplies {
		s.replies[none] = a.None.Reply
	}
	return s.marks.Add(none)
}
