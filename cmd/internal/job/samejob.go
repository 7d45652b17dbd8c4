package job

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"focus/agent"
	contexts "focus/context"
	"focus/internal/batch/rundir"
	"focus/internal/config"
	"focus/search"
)

// changesSince lists the keys in which the plan differs from the stored job of a run, except the keys for which free
// returns true. It compares the values that the two jobs use, so a short form or a default that is written out is no
// difference. sources are the plans of this plan's sources.
func (p *Plan) changesSince(run []byte, sources []*Plan, free func(key string) bool) []string {
	written := rundir.Differences(run, p.JSON)
	if len(written) == 0 {
		return nil
	}
	written = withoutFree(written, free)
	inUse, err := p.differencesInUse(run, sources)
	if err != nil {
		// The values in use are not known, so every key that is written differently may change the rows.
		return describeChanges(written)
	}
	inUse = withoutFree(inUse, free)
	if len(written) > 0 && len(inUse) >= len(written) {
		return describeChanges(written) // the user knows the keys best as they are written
	}
	for i, d := range inUse {
		inUse[i] = asWritten(d, written)
	}
	return describeChanges(inUse)
}

// asWritten returns a difference with the values that the user wrote, such as "not set" in place of a default.
func asWritten(d rundir.Difference, written []rundir.Difference) rundir.Difference {
	// With `env: a.py`, env.path is set although nobody wrote it.
	inShortForm := slices.ContainsFunc(written, func(w rundir.Difference) bool { return strings.HasPrefix(d.Key, w.Key+".") })
	at := slices.IndexFunc(written, func(w rundir.Difference) bool { return w.Key == d.Key })
	if at < 0 || inShortForm {
		return d
	}
	return written[at]
}

// differencesInUse compares the values that the job of a run uses with those that the plan uses.
func (p *Plan) differencesInUse(run []byte, sources []*Plan) ([]rundir.Difference, error) {
	// Both jobs are parsed from their stored form, in which secrets are masked.
	was, err := Parse(p.registry, rundir.RunName, run, nil)
	if err != nil {
		return nil, err
	}
	now, err := Parse(p.registry, rundir.RunName, p.JSON, nil)
	if err != nil {
		return nil, err
	}
	wasSources, nowSources := was.Sources(), now.Sources()
	for i := range min(len(wasSources), len(nowSources), len(sources)) {
		if err := fillLimits(wasSources[i], nowSources[i], sources[i]); err != nil {
			return nil, err
		}
	}
	wasJSON, err := was.valuesInUse(wasSources)
	if err != nil {
		return nil, err
	}
	nowJSON, err := now.valuesInUse(nowSources)
	if err != nil {
		return nil, err
	}
	all := slices.DeleteFunc(rundir.Differences(wasJSON, nowJSON), func(d rundir.Difference) bool {
		return config.HasSameDates(d.Key, d.A, d.B)
	})
	if order := was.searchOrder(); order != "" && order == now.searchOrder() {
		all = withoutFree(all, func(key string) bool { return key == "search.order" })
	}
	return all, nil
}

// fillLimits fills in the defaults of agent.max_steps and agent.max_tokens for one source of two jobs, so that the
// values in use can be compared. was belongs to the stored run, and now to the present job. unmasked is the present
// source with its secrets, which may be needed to build its environment and rewards.
func fillLimits(was, now, unmasked *Plan) error {
	a, b := &was.Config.Agent, &now.Config.Agent
	// A run that is reused may have had other rewards, and a reward can bring a default of agent.max_tokens.
	sameKinds := was.Config.Env.Kind == now.Config.Env.Kind &&
		slices.EqualFunc(was.Config.Reward, now.Config.Reward, func(x, y config.Section) bool { return x.Kind == y.Kind })
	needsDefault := func(x, y int) bool {
		if x == 0 && y == 0 {
			return !sameKinds
		}
		return x == 0 || y == 0
	}
	if !needsDefault(a.MaxSteps, b.MaxSteps) && !needsDefault(a.MaxTokens, b.MaxTokens) {
		return nil // the keys can be compared as they are written, so no kind is built
	}
	ctx := context.Background()
	nowNeeds, err := unmasked.needs(ctx)
	if err != nil {
		return err
	}
	wasNeeds := nowNeeds
	if !sameKinds {
		wasNeeds, err = was.needs(ctx)
		if err != nil {
			return err
		}
	}
	*a = was.limitsInUse(wasNeeds)
	*b = now.limitsInUse(nowNeeds)
	return nil
}

// limitsInUse returns the job's section `agent` with its defaults filled in. If replies are sampled in segments, the
// default of max_tokens depends on the tools, which are not known here. That key then stays 0, and so differs from any
// written value.
func (p *Plan) limitsInUse(needs Needs) Agent {
	limits := needs.limit(p.Config.Agent)
	for _, s := range p.Config.Context {
		m, err := p.registry.Managers.Build(Deps{}, s)
		if err != nil {
			continue // opening the job reports the error, and a manager in Python cuts no segments
		}
		if _, cuts := contexts.SegmentationOf(m); cuts {
			limits.MaxTokens = cmp.Or(p.Config.Agent.MaxTokens, needs.MaxTokens)
		}
	}
	return limits
}

// valuesInUse returns the job as JSON in which short forms and defaults are written out, so that two jobs that behave
// alike have the same text; see [config.Meaning]. sources are the job's [Plan.Sources].
func (p *Plan) valuesInUse(sources []*Plan) ([]byte, error) {
	c := p.Config
	c.Parser = c.Parser.Or("parser", autoParser)
	c.Player = c.Player.Or("player", agentLoop)
	c.Output = Output{}
	c.Tasks.Epochs = c.Tasks.epochs()
	sampling := c.Sampling.params()
	c.Sampling.Temperature = &sampling.Temperature
	c.Sampling.TopP = &sampling.TopP

	// A source plays the same whether it has a key itself or takes it from the job.
	c.Mix = slices.Clone(c.Mix)
	c.Agent = Agent{}
	for i, s := range sources {
		limits, tasks := s.Config.Agent, s.Config.Tasks
		limits.MaxParseFailures = cmp.Or(limits.MaxParseFailures, agent.DefaultMaxParseFailures)
		tasks.Epochs = tasks.epochs()
		if len(c.Mix) == 0 {
			c.Agent = limits
			break
		}
		c.Mix[i].Agent = config.Overlay[Agent]{Keys: limits}
		c.Mix[i].Tasks = config.Overlay[Tasks]{Keys: tasks}
	}
	return config.Meaning(c, p.registry.sections())
}

// searchOrder returns the value of search.order that is in use: the order in which finished expansions join a tree. The
// default depends on the strategy. The result is empty if the strategy cannot be built.
func (p *Plan) searchOrder() search.Order {
	s, err := p.registry.Strategies.Build(Deps{Seed: p.Config.Seed}, p.Config.Search)
	if err != nil {
		return ""
	}
	return cmp.Or(s.Order, search.Tickets)
}

func withoutFree(all []rundir.Difference, free func(key string) bool) []rundir.Difference {
	return slices.DeleteFunc(all, func(d rundir.Difference) bool { return free(d.Key) })
}

func describeChanges(all []rundir.Difference) []string {
	var out []string
	for _, d := range all {
		out = append(out, fmt.Sprintf("%s was %s and is now %s", d.Key, cmp.Or(d.A, "not set"), cmp.Or(d.B, "not set")))
	}
	return out
}
