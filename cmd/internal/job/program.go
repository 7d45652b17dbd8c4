package job

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"focus/cmd/internal/program/gateway"
	"focus/internal/config"
	"focus/rollout"
)

// Program describes a player that is an agent program. Such a player writes its own prompts, has its own
// tools, may give rewards, and plays each branch to its end. So its job needs no environment, and the keys
// that only the agent loop can apply are refused.
//
// A job must know this before it builds the player. So the configuration of the player says it, with the method
//
//	Program() Program
type Program struct {
	// Process says that each rollout starts a process, which can run in a sandbox and gives no reward.
	// The default of run.concurrency then starts at 64.
	Process bool
	// Folds says that the player applies the job's context manager. Otherwise the key context is refused.
	Folds bool
}

// programKeys is implemented by the configuration of a player that is an agent program.
type programKeys interface{ Program() Program }

// sandboxChecker is implemented by the configuration of an agent program that has keys which work only in a sandbox.
type sandboxChecker interface {
	// CheckWithoutSandbox refuses the keys that need a sandbox. It is called for a job that has none.
	CheckWithoutSandbox() error
}

// handsOutKeys is implemented by the configuration of an agent program that a trainer may start in place of focus.
type handsOutKeys interface {
	// HandsOut reports whether a trainer must take each rollout and start the program.
	HandsOut() bool
}

// processesAtOnce is the value at which the default of run.concurrency starts if each rollout is a process. Such a
// process often needs hundreds of megabytes.
const processesAtOnce = 64

// hasProgram reports whether an agent program plays the rollouts. It also works if the keys of the player have a
// mistake.
func (p *Plan) hasProgram() bool {
	_, ok := config.DefaultsOf(&p.registry.Players, p.Config.Player).(programKeys)
	return ok
}

// playerKeys returns the configuration of the player, or nil if it has a mistake or the job names none.
func (p *Plan) playerKeys() any { return p.registry.Players.Keys(p.Config.Player) }

// program describes the player if it is a [Program] with valid keys, and is nil otherwise.
func (p *Plan) program() *Program {
	keys, ok := p.playerKeys().(programKeys)
	if !ok {
		return nil
	}
	return new(keys.Program())
}

// HandsOut reports whether the rollouts of a source are played by programs that focus does not start.
func (p *Plan) HandsOut() bool {
	return slices.ContainsFunc(p.Sources(), func(s *Plan) bool {
		keys, ok := s.playerKeys().(handsOutKeys)
		return ok && keys.HandsOut()
	})
}

// limitProcesses lowers the value at which the default of run.concurrency starts, if any source runs a process for
// each rollout.
func (p *Plan) limitProcesses() {
	startsProcesses := func(s *Plan) bool {
		keys, ok := s.playerKeys().(programKeys)
		return ok && keys.Program().Process
	}
	if !p.setsConcurrency && slices.ContainsFunc(p.Sources(), startsProcesses) {
		p.Config.Run.Concurrency = processesAtOnce
	}
}

// checkProgram reports the keys of the job that cannot work with an agent program.
func (p *Plan) checkProgram() error {
	keys, ok := p.playerKeys().(programKeys)
	if !ok {
		return nil
	}
	c := p.Config
	errs := p.checkProgramEnv(keys)
	refuse := func(key string) {
		errs = append(errs, fmt.Errorf("%s: cannot be used with a program, which writes its own prompts: remove it", key))
	}
	if c.ContextKinds() != wholeContext && !keys.Program().Folds {
		errs = append(errs, errors.New("context: cannot be used with a program of this kind, which writes its own prompts: remove it, or give its source `context: []`"))
	}
	if c.Agent.FinalAnswer != nil && *c.Agent.FinalAnswer {
		refuse("agent.final_answer")
	}
	if len(c.Agent.Stop) > 0 {
		errs = append(errs, errors.New("agent.stop: cannot be used with a program, which names stop strings in its requests: remove it"))
	}
	if c.Agent.FinalInstruction != "" {
		refuse("agent.final_instruction")
	}
	if c.Tasks.prefills() {
		refuse("tasks.prefill")
	}
	if c.Agent.MaxParseFailures != 0 {
		errs = append(errs, errors.New("agent.max_parse_failures: cannot be used with a program, which gets every reply: remove it"))
	}
	if c.Agent.MaxFoldFailures != 0 && c.ContextKinds() == wholeContext {
		errs = append(errs, errors.New("agent.max_fold_failures: counts only the folds of `context`, and not those that a program makes itself: remove it"))
	}
	if c.Value.Given() && !p.isGiven(c.Value) && !KindOf(&p.registry.Values, c.Value).ReadsEpisode {
		errs = append(errs, errors.New("value: cannot be used with a program, whose next prompt is not known: remove it"))
	}
	return errors.Join(errs...)
}

// checkProgramEnv reports why a program does not work with the environment.
func (p *Plan) checkProgramEnv(keys programKeys) (errs []error) {
	needs, err := p.envNeeds(context.Background())
	if err != nil {
		return []error{err}
	}
	process := keys.Program().Process
	if needs.Terminal {
		if p.Config.Sandbox.Harbor.Type != "" {
			return []error{errors.New("player: an agent program cannot run in the sandboxes of sandbox.harbor, which do not reach the gateway: remove one of the two keys")}
		}
		if !process {
			errs = append(errs, errors.New("player: with `env: terminal` the program runs in the sandbox, so it needs command or agent"))
		}
		return errs
	}
	if p.Config.hasEnv() {
		errs = append(errs, errors.New("env: a program has its own tools, so it works only with `env: terminal` or without env. `focus tasks --jsonl` writes the tasks of an environment as rows"))
	}
	if own, ok := keys.(sandboxChecker); ok {
		errs = append(errs, own.CheckWithoutSandbox())
	}
	if process && len(p.Config.Reward) == 0 && p.needsReward() {
		errs = append(errs, errors.New("reward: is missing: a command gives none, so add one, for example `reward: score.py`"))
	}
	return errs
}

// fitsProgram refuses a search strategy that the agent program of a source cannot play.
func (ck sourceChecker) fitsProgram(source *Source) error {
	s := ck.algorithm.Strategy
	stopsOnTheWay := s.Segments() || s.Values()
	switch {
	case !source.Plan.hasProgram(), !s.Inner() && !stopsOnTheWay:
		return nil
	case source.Plan.HandsOut():
		return fmt.Errorf("the search %s branches within rollouts, so focus must be able to start the program again. "+
			"Name the program with player.path or player.command, or use search: group", s.Name)
	case !s.PlaysToEnd || stopsOnTheWay:
		others := strings.Join(ck.plan.registry.strategiesThatPlayToEnd(), ", ")
		return fmt.Errorf("a program runs each branch to its end, and the search %s stops on the way: use group, %s", s.Name, others)
	}
	return nil
}

// strategiesThatPlayToEnd lists the kinds of search that, with their default keys, branch in the middle of rollouts and
// play each branch to its end.
func (r *Registry) strategiesThatPlayToEnd() (kinds []string) {
	for _, kind := range r.Strategies.Kinds() {
		s, err := r.Strategies.Build(Deps{}, config.Section{Kind: kind})
		if err == nil && s.PlaysToEnd && s.Inner() {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// PlayerDeps has what a player, which is the agent loop or an agent program, can use of the source that it plays.
type PlayerDeps struct {
	// Name is the name of the source in a mixture. It is empty without a mixture.
	Name string
	// MustReward says that the player must give the reward, because the source needs one and names none.
	MustReward bool
	// OnlyObserved says that the source has rewards, and that none of them counts for the score of a rollout.
	OnlyObserved bool
	// ReadsReply says that a reward with a weight looks for the answer in the main conversation.
	ReadsReply bool
	// RewardsOutcome says that one of the source's rewards passes on the reward that the player gives.
	RewardsOutcome bool
	// Hint is the column that only the teacher may read, or empty.
	Hint string
	// Tasks walks the rows of the source that can be read.
	Tasks iter.Seq[rollout.Task]
	// WithPictures returns an early task of the source that has images, or else its first task.
	WithPictures func() rollout.Task
	// Plan is the whole job.
	Plan *Plan
	// Gateway returns the server at which programs ask the policy. The first call starts it, and the job closes it.
	Gateway func() (*gateway.Gateway, error)
}

func (l *Live) playerDeps(s *Source) *PlayerDeps {
	return &PlayerDeps{
		Name:           s.Plan.Source,
		MustReward:     len(s.Rewards) == 0 && s.Plan.needsReward(),
		OnlyObserved:   len(s.Rewards) > 0 && !s.Judged(),
		ReadsReply:     slices.ContainsFunc(s.Rewards, func(r Reward) bool { return r.ReadsReply && !r.Uncounted }),
		RewardsOutcome: slices.ContainsFunc(s.Rewards, func(r Reward) bool { return r.IsOutcome && r.Weight != 0 }),
		Hint:           s.teacherKeys.Hint,
		Tasks:          s.readableTasks,
		WithPictures:   s.firstWithPictures,
		Plan:           l.Plan,
		Gateway:        l.gateway.open,
	}
}

func (s *Source) readableTasks(yield func(rollout.Task) bool) {
	for row := range s.Tasks.Len() {
		t, err := s.task(row, 0)
		if err == nil && !yield(t) {
			return
		}
	}
}

// gatewayOnDemand starts the gateway when the first agent program needs it. All sources share that gateway.
type gatewayOnDemand struct {
	closers *closers
	server  *gateway.Gateway
}

// open returns the gateway. The first call starts it, and the end of the job closes it.
func (o *gatewayOnDemand) open() (*gateway.Gateway, error) {
	if o.server != nil {
		return o.server, nil
	}
	g, err := gateway.Listen()
	if err != nil {
		return nil, err
	}
	o.server = g
	o.closers.add(g.Close)
	return g, nil
}
