package job

import (
	"context"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"focus/cmd/internal/job/starts"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

// Sources are the opened sources of a job, in the order of its mixture. A job without a mixture has one.
type Sources []*Source

// Of returns the source of a task of this job.
func (ss Sources) Of(t rollout.Task) *Source {
	return ss[slices.IndexFunc(ss, func(s *Source) bool { return s.Plan.Source == t.Source })]
}

// plans returns the plans of the opened sources.
func (ss Sources) plans() []*Plan {
	plans := make([]*Plan, len(ss))
	for i, s := range ss {
		plans[i] = s.Plan
	}
	return plans
}

// prompt returns the next prompt of a rollout.
func (ss Sources) prompt(s rollout.State) (rollout.Tokens, error) {
	p, err := ss.Of(s.Task).Player.Abilities().Next(s)
	return p.Tokens, err
}

// fingerprint returns a hash of the tasks of all sources.
func (ss Sources) fingerprint() string {
	var all []string
	for _, s := range ss {
		all = append(all, s.Tasks.Fingerprint())
	}
	return strings.Join(all, " ")
}

// solvedHash returns a hash of the solved conversations that the sources take from earlier runs with tasks.start.from.
// It is empty if no source has that key.
func (ss Sources) solvedHash() (hash string) {
	for _, s := range ss {
		if s.solvedEarlier != nil {
			hash = rollout.DeriveID(hash, s.solvedEarlier.Hash())
		}
	}
	return hash
}

// startOf returns the settings under tasks.start of the source with this name.
func (ss Sources) startOf(source string) starts.Config {
	return ss.Of(rollout.Task{Source: source}).Plan.Config.Tasks.Start
}

// keepSessions gives each environment a folder in which it notes the sessions that it has open on a server. The
// environment first closes the sessions that a killed process has left there.
func (ss Sources) keepSessions(ctx context.Context, out string) error {
	for i, s := range ss {
		leases := s.Env.Abilities().Leases
		if leases == nil {
			continue
		}
		dir := filepath.Join(out, rundir.SessionsName)
		if s.Plan.Source != "" {
			dir = filepath.Join(dir, strconv.Itoa(i))
		}
		if err := leases(ctx, dir); err != nil {
			return err
		}
	}
	return nil
}
