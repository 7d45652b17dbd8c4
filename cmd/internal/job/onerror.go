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
	if r.IsOutcome {
		r.OnError = cmp.Or(r.OnError, s.EnvOnError)
	}
	return r
}

// watchingNones returns s with the check of [wiring.WatchNones], if a task of the job can have several groups.
func (r *running) watchingNones(s engine.Sink) (engine.Sink, error) {
	if p := r.live.Plan; !p.hasEpochs() && !p.Driven() {
		return s, nil
	}
	return wiring.WatchNones(s, r.Out)
}
