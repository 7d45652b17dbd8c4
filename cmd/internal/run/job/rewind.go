package job

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/cmd/internal/run/rewind"
	"focus/cmd/internal/run/rundir"
)

// UseJudge gives the job the judge of its search. It does nothing while the job file is checked.
func (d Deps) UseJudge(c rewind.JudgeConfig) (err error) {
	l := d.live
	if l == nil {
		return nil
	}
	l.judge, err = rewind.NewJudge(c)
	if err != nil {
		return fmt.Errorf("judge: %w", err)
	}
	l.closers = append(l.closers, l.judge.Close)
	return nil
}

const nameTheTurn = `Let a reward return {"score": 0, "mistake_turn": 7}, or add search.judge: {url: …}; see ` + "`focus help search`"

// openRewind probes the judge, or refuses a job in which nothing can name a turn.
func (l *Live) openRewind(ctx context.Context) error {
	switch {
	case !l.Strategy.Rewinds():
		return nil
	case l.judge == nil && !slices.ContainsFunc(l.Sources, (*Source).mayNameTurns):
		return errors.New("rewind needs the turn of a mistake, and nothing in this job can name one. " + nameTheTurn)
	case l.judge == nil:
		return nil
	}
	for _, s := range l.Sources {
		s.Solution = s.Env.Abilities().Solution
	}
	if r := l.Plan.reused; r != nil && r.replay {
		return nil // the log has its answers
	}
	if err := l.judge.Probe(ctx); err != nil {
		return fmt.Errorf("judge: %w", err)
	}
	return nil
}

// mayNameTurns reports whether a part of the source may name the turn of a mistake. Unless a kind says
// that it never does, only the run shows it.
func (s *Source) mayNameTurns() bool {
	c, r := s.Plan.Config, s.Plan.registry
	envIsSilent := s.Env.Abilities().NoMistakeTurn || traitsOf(&r.Envs, c.Env).NoMistakeTurn
	if !envIsSilent || !c.usesLoop() {
		return true
	}
	for i, section := range c.Reward {
		if !s.Rewards[i].NoMistakeTurn && !traitsOf(&r.Rewards, section).NoMistakeTurn {
			return true
		}
	}
	return false
}

// unnamedWarning warns if failed rollouts were due for branches, and nobody has named a turn in any.
func unnamedWarning(p rundir.Progress) string {
	n := p.Rewind.NoBranch[rewind.Unnamed]
	if n == 0 || p.Rewind.Rewound > 0 || n < p.Rewind.Unused() || n < enoughEnds && p.InFlight > 0 {
		return ""
	}
	return fmt.Sprintf("rewind has not branched, because nothing has named a turn in %d failed rollouts. %s", n, nameTheTurn)
}
