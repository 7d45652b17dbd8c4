package job

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"focus/agent"
	"focus/cmd/internal/job/starts"
	"focus/cmd/internal/program/gateway"
	contexts "focus/context"
	"focus/env"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/teacher"
	"focus/internal/batch/wiring"
	"focus/internal/config"
	"focus/internal/fault/throttle"
	"focus/rollout"
)

// Source is an opened source of tasks, with what plays and scores them.
type Source struct {
	engine.Source
	// Plan is the job with the keys of this source.
	Plan  *Plan
	Env   env.Env
	Tasks TaskSet

	agent       agent.Config
	teacherKeys teacher.Keys
	// model is the policy, and is nil until the policy is open. kwargs has the variables of tasks.chat_template_kwargs.
	model  *taskModel
	kwargs map[string]json.RawMessage
	// first is the first task of the source that can be played. checked is the number of rows, from the first on, that
	// are known to be good.
	first   rollout.Task
	checked int
	// checks runs the check of a row, and repeats it if the machine was short of resources.
	checks throttle.Lane
	// toolsChecked says that [Source.warnOfUnreadTools] has decided.
	toolsChecked atomic.Bool
	// decidedMistakes has the kinds of mistakes that [Source.refuseMisread] has decided.
	decidedMistakes sync.Map
	// firstUnchecked says that a worker must complete the check of the first rows.
	firstUnchecked bool
	// needs is what the environment asks of the job before it is probed. What the rewards ask is added when they are
	// opened.
	needs Needs
	// envReward says what the reward of the environment means to the job.
	envReward adviser.Env
	// rowsFromTrainer counts the rows that a trainer has passed to this source.
	rowsFromTrainer int
	// solvedEarlier has the solved conversations of the run that tasks.start.from names. It is nil without that key.
	solvedEarlier *starts.Earlier
	// downloads fetches the images of tasks, if the job sets tasks.download_pictures.
	downloads pictureDownloads
}

// addSource adds a source to the job, and builds its context manager, environment and parser. It uses no file or
// server.
func (l *Live) addSource(p *Plan, d Deps) error {
	c := p.Config
	r := p.registry
	s := &Source{Plan: p, teacherKeys: p.teacherKeys()}
	manager, errContext := p.buildManager(d)
	d.Folds = errContext == nil && contexts.Manages(manager)
	d.Rewards = len(c.Reward) > 0
	d.Driven = p.Driven()
	d.TasksWanted = p.tasksWanted()
	d.Starts = c.Tasks.Start.On()
	var errEnv, errParser error
	s.Env, errEnv = build(p, &r.Envs, d, c.Env)
	if errEnv == nil {
		can := s.Env.Abilities()
		l.closeLater(c.Env, can.Close)
		s.needs = needsOfEnv(can)
	}
	points, errPoints := p.branchPoints(l.Algorithm.Strategy, manager)
	s.agent = agent.Config{
		Env: s.Env, Context: manager, Sampling: c.Sampling.paramsWithTop(), Arrays: c.arrays(), Seed: c.Seed,
		BranchPoints:  points,
		UniqueCallIDs: true, ForceFolds: l.Plan.ForcesFolds, EnvIgnoresSegments: KindOf(&r.Envs, c.Env).Needs != nil,
	}
	c.Agent.copyTo(&s.agent)
	if c.Parser.Given() {
		s.agent.Parser, errParser = build(p, &r.Parsers, d, c.Parser)
	}
	l.Sources = append(l.Sources, s)
	return errors.Join(errEnv, errContext, errPoints, errParser)
}

// openParts opens the environment, the rewards and the tasks of a source.
func (l *Live) openParts(ctx context.Context, s *Source, d Deps) (err error) {
	c := s.Plan.Config
	l.sandboxes.Hide(c.Tasks.Path...)
	if probe := s.Env.Abilities().Probe; probe != nil {
		if err := probe(ctx); err != nil {
			return s.Plan.probeError(err)
		}
	}
	if err := l.openRewards(s, d); err != nil {
		return err
	}
	s.needs.WritesPrompt = s.Env.Abilities().WritesPrompt
	s.Plan.openedNeeds = &s.needs
	wiring.FillLimits(&s.agent, s.needs.MaxSteps, s.needs.MaxTokens)
	s.Tasks, err = s.Plan.Mode.tasks(s.downloads.begin(ctx), s.Plan, s.Env)
	if err != nil {
		return err
	}
	if file, ok := s.Tasks.(io.Closer); ok {
		l.closers.add(file.Close)
	}
	return nil
}

// openSource opens the parts of a source and checks that they fit together.
func (l *Live) openSource(ctx context.Context, s *Source, d Deps) error {
	if err := l.openParts(ctx, s, d); err != nil {
		return err
	}
	s.dropUnreadFinalTurn()
	if err := l.openStarts(ctx, s); err != nil || s.Tasks.Len() == 0 {
		return err
	}
	if err := s.Plan.Mode.checkFirst(ctx, s); err != nil {
		return s.Plan.asUnchecked(err)
	}
	s.foreseeUnusedReward(s.first)
	return s.Plan.asUnchecked(l.checker.checkStrategy(s))
}

// openRewards opens the rewards of a source, and refuses a source in which nothing would give a reward.
func (l *Live) openRewards(from *Source, d Deps) error {
	p, c := from.Plan, from.Plan.Config
	from.Single = p.singleReply()
	from.Manager = wiring.TraceOf(from.agent.Context)
	wiring.DescribeSource(&from.Source, from.Env.Abilities())
	// A program may return the reward itself.
	if len(c.Reward) == 0 && from.Env.Abilities().Unscored && !p.hasProgram() && p.needsReward() {
		return p.missingReward()
	}
	d.Program = p.program()
	d.EnvInPython = from.inPython()
	from.readEnvOnError()
	for _, s := range c.Reward {
		r, err := build(p, &p.registry.Rewards, d, s)
		if err != nil {
			return err
		}
		if r.Called != "" && d.Notice != nil {
			_, _ = fmt.Fprintln(d.Notice, "reward", r.Called) // the job goes on if this line cannot be printed
		}
		l.closers.add(r.Close)
		if r.Text != "" && r.TakesEpisode {
			return s.Under(fmt.Errorf("text: the reward %s takes an Episode, which has all texts; remove the key", r.Name))
		}
		if r.NeedsSingle && (!from.Single || p.hasProgram()) {
			return s.Under(fmt.Errorf("text: with %s, the reward %s would find answers in the observations; remove the key", r.Text, r.Name))
		}
		if slices.ContainsFunc(from.Rewards, func(p Reward) bool { return p.Name == r.Name }) {
			return s.Under(fmt.Errorf("two rewards have the name %q: give one of them another name with the key `as`", r.Name))
		}
		r.Uncounted = from.isUncounted(s)
		from.Rewards = append(from.Rewards, from.withOnError(r, s))
		from.needs = from.needs.and(p.withoutObserverLimits(s, needsOfReward(r.Reward)))
	}
	from.envReward.RewardUnused = from.dropsEnvReward()
	from.envReward.FindsAnswer = !from.inPython() && !p.hasProgram() && !KindOf(&p.registry.Envs, p.Config.Env).Service
	return nil
}

// missingReward returns the error for a source in which nothing gives a reward.
func (p *Plan) missingReward() error {
	c := p.Config
	text := fmt.Sprintf("reward: is missing: the environment %s gives no rewards, so add one, for example `reward: score.py`", c.Env.Kind)
	if hint := KindOf(&p.registry.Envs, c.Env).UnscoredHint; hint != "" {
		text += ". " + hint
	}
	if c.Teacher.Given() {
		text += ". To learn from the teacher alone, set `credit: distill`"
	}
	return errors.New(text)
}

// openPlayer builds the agent loop or the agent program of a source, and makes the checks at the start that need it.
// The policy must be probed already.
func (l *Live) openPlayer(ctx context.Context, s *Source, d Deps) (err error) {
	c := s.Plan.Config
	if l.Model.Can.Text == nil && len(s.Rewards) > 0 {
		return c.Policy.Under(errors.New("this policy cannot be used with rewards: its abilities have no function Text"))
	}
	if err := l.checker.checkPictures(ctx, s); err != nil {
		return err
	}
	s.agent.Policy = l.Model.Policy
	s.agent.RowTools = wiring.ShowsRowTools(s.Env.Abilities(), s.Tasks.HasTools())
	// Another player may read the replies in its own way.
	if c.usesLoop() {
		if notice := wiring.FallBackToText(s.agent); notice != "" {
			_, _ = fmt.Fprintln(s.Plan.progress(), notice) // the job goes on if this line cannot be printed
		}
	}
	if err := wiring.OfferPictures(ctx, s.Env, l.Model.Can); err != nil {
		return c.Env.Under(err)
	}
	if err := l.checker.fitsProgram(s); err != nil {
		return c.Player.Under(err)
	}
	d.Agent = &s.agent
	d.Player = l.playerDeps(s)
	if c.Player.Given() {
		s.Player, err = s.Plan.registry.Players.Build(d, c.Player)
		if bad, ok := errors.AsType[gateway.ManagerError](config.Found(err)); ok {
			return c.underContext(bad.Err)
		}
	} else {
		s.Player, err = wiring.NewLoop(s.agent) // the errors of the agent loop are about other keys than `player`
	}
	if err != nil {
		return err
	}
	l.Parser = cmp.Or(l.Parser, s.Player.Abilities().Parser)
	l.checker.readBack(ctx, s)
	if err := l.checker.checkGivenTurns(s); err != nil {
		return err
	}
	if err := l.Algorithm.trial(s).CheckBudget(); err != nil {
		return c.Search.Under(err)
	}
	madeUpState, err := l.checker.checkOwnSearch(ctx, s)
	if err != nil {
		return c.Search.Under(err)
	}
	s.RootWeight = l.Algorithm.rootWeight(ctx, s, l.Plan.rootWeights)
	if err := l.checker.rehearseCredit(ctx, s, madeUpState); err != nil {
		return err
	}
	return s.Plan.asUnchecked(l.checker.rehearse(ctx, s))
}
