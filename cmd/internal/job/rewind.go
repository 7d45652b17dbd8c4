package job

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/internal/batch/adviser"
	"focus/internal/batch/rewind"
)

// UseJudge gives the job the model under search.judge, which names the turn of a mistake. It does nothing while the job
// file is only checked.
func (d Deps) UseJudge(c rewind.JudgeConfig) error { return d.useJudge("search.judge", c) }

// UseCreditJudge gives the job the model under credit.judge, as [Deps.UseJudge] does for search.judge.
func UseCreditJudge(d Deps, c rewind.JudgeConfig) error { return d.useJudge("credit.judge", c) }

func (d Deps) useJudge(key string, c rewind.JudgeConfig) error {
	if d.live == nil {
		return nil
	}
	return d.live.judge.use(key, c)
}

// mistakeJudge holds the model that names the turn of a mistake in a failed rollout. A job has at most one.
type mistakeJudge struct {
	closers *closers
	// client is nil if the job has no judge.
	client *rewind.Judge
	// key is search.judge or credit.judge, whichever of them the job has.
	key string
}

// use builds the judge that the job has under a key. It refuses a second judge.
func (j *mistakeJudge) use(key string, c rewind.JudgeConfig) (err error) {
	if j.client != nil {
		return fmt.Errorf("judge: the job has one in %s, which names the mistakes for both: remove one of them", j.key)
	}
	j.client, err = rewind.NewJudge(c)
	if err != nil {
		return fmt.Errorf("judge: %w", err)
	}
	j.key = key
	j.closers.add(j.client.Close)
	return nil
}

// nameTheTurn returns the advice for a job in which nothing names the turn of a mistake. section is "search" or
// "credit", whichever needs that turn.
func nameTheTurn(section string) string {
	return adviser.NameTheTurnInReward + ", or add " + section + ".judge: {url: …}; see `focus help reference/trees`"
}

// readsMistakes reports whether the advantage estimator is `credit: mistake`, or adds up estimators that include it.
func (e Estimator) readsMistakes() bool { return e.abilities().ReadsMistakes }

// open probes the server of the judge. Without a judge, it refuses a job whose search or estimator needs the turn of a
// mistake, if no source can name one.
func (j *mistakeJudge) open(ctx context.Context, p *Plan, sources Sources, algorithm *Algorithm) error {
	c := p.Config
	switch {
	case j.client != nil:
		return j.probe(ctx, p, sources)
	case slices.ContainsFunc(sources, (*Source).mayNameTurns):
		return nil
	case algorithm.Strategy.Rewinds():
		return c.Search.Under(errors.New("rewind needs the turn of a mistake, and nothing in this job can name one. " + nameTheTurn("search")))
	case algorithm.Estimate.readsMistakes():
		return c.Credit.Under(errors.New("it needs the turn of a mistake, and nothing in this job can name one. " + nameTheTurn("credit")))
	}
	return nil
}

// probe lets the judge read the reference solutions of each source, and refuses a judge whose server does not work.
func (j *mistakeJudge) probe(ctx context.Context, p *Plan, sources Sources) error {
	for _, s := range sources {
		s.Solution = s.Env.Abilities().Solution
	}
	if r := p.reused; r != nil && r.replay {
		return nil // the log of replies has the answers of the judge
	}
	section := p.Config.Search
	if j.key != "search.judge" {
		section = p.Config.Credit
	}
	if err := j.client.Probe(ctx); err != nil {
		return section.Under(fmt.Errorf("judge: %w", err))
	}
	return nil
}

// mayNameTurns reports whether the environment, the player or a reward of the source may name the turn of a mistake. A
// kind counts as able to, unless it declares that it never does.
func (s *Source) mayNameTurns() bool {
	c, r := s.Plan.Config, s.Plan.registry
	envIsSilent := s.Env.Abilities().NoMistakeTurn || KindOf(&r.Envs, c.Env).NoMistakeTurn
	if !envIsSilent || !c.usesLoop() {
		return true
	}
	return slices.ContainsFunc(s.Rewards, func(one Reward) bool { return !one.NoMistakeTurn })
}
