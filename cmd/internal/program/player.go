package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"focus/agent"
	"focus/cmd/internal/program/gateway"
	"focus/env/python"
	"focus/internal/batch/facts"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/sandbox"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// maxSilent stops a job whose program cannot start: the job stops when the program has ended without a request in so
// many tasks. It applies only until any rollout has sent a request.
const maxSilent = 3

// Job is what a player gets from its job.
type Job struct {
	Gateway *gateway.Gateway
	Agent   agent.Config
	Python  *python.Host
	// Sandboxes says whether this process makes sandboxes.
	Sandboxes *sandbox.Job
	// Outages is the job's section `outages`.
	Outages blame.Outages
	// Interpreter is python.interpreter, or empty.
	Interpreter string
	// Rollouts is nil unless a trainer can hand rollouts out.
	Rollouts *RolloutQueue
	// MustReward says that the job needs a reward and has none of its own.
	MustReward bool
	// OnlyObserved says that all rewards of the job have the weight 0.
	OnlyObserved bool
	// RewardsOutcome says that the job has `reward: env`, which is the reward that the program gives.
	RewardsOutcome bool
	// ReadsReply says that a reward that counts reads only the main conversation for the answer.
	ReadsReply bool
	// Hint is the column of a task that only the teacher of a distillation reads, or empty.
	Hint string
	// WithPictures is an early task that has pictures, if there is one.
	WithPictures rollout.Task
	// Tasks yields the tasks that the job has at its start. Notice gets a line that says which of their columns the
	// program gets. Both can be nil.
	Tasks    iter.Seq[rollout.Task]
	Notice   io.Writer
	Warnings *notice.Channel
	// Source is the name of the program's source in a mixture.
	Source string
}

// warn gives a warning once for each program of the job.
func (j *Job) warn(code notice.Code, text string) { j.Warnings.WarnAbout(code, j.Source, text) }

// Player plays rollouts with a program. It is safe for concurrent use.
type Player struct {
	*gateway.Model
	config   Config
	job      Job
	terminal *sandbox.TaskOpener
	command  *command
	function *python.Program

	// firstTask lets only one task be searched for removed columns, because that decodes its whole row.
	firstTask     sync.Once
	showedColumns atomic.Bool
	caches        cacheWatch

	mu sync.Mutex
	// silent has the tasks whose program ended without a request. It is nil once any rollout has sent a request. open
	// has the sessions of the rollouts that are running, with their tasks.
	silent map[rollout.TaskID]bool
	open   map[*gateway.Session]rollout.TaskID
	// lastEnd is when a program has last ended by itself, and lastHang when several were last found to hang.
	lastEnd, lastHang time.Time
	// hadMain says that the agent of player.main has had a turn in any rollout.
	hadMain atomic.Bool
}

// New finds or loads the program.
func New(ctx context.Context, c Config, job Job) (p *Player, err error) {
	p = &Player{config: c, job: job, silent: map[rollout.TaskID]bool{}, open: map[*gateway.Session]rollout.TaskID{}}
	if err := p.checkAgent(job.WithPictures); err != nil {
		return nil, err
	}
	p.terminal, err = terminalOf(job)
	if err != nil {
		return nil, err
	}
	p.Model, err = gateway.NewModel(job.Agent, c.Rules)
	if err != nil {
		return nil, err
	}
	if err := p.RehearseFolds(ctx, job.WithPictures); err != nil {
		return nil, gateway.ManagerError{Err: err}
	}
	p.Warnings = job.Warnings
	p.KnownAgent = c.Agent != ""
	p.InSandbox = p.terminal != nil
	if job.Tasks != nil {
		if err := p.checkColumns(job.Tasks); err != nil {
			return nil, err
		}
		p.showColumns(job.Tasks)
	}
	switch {
	case c.Starts():
		p.command, err = findCommand(ctx, c, job, p.terminal)
	case c.Path != "":
		p.function, err = job.Python.Program(ctx, c.Path, c.Name)
	case job.Rollouts == nil:
		err = errors.New("name the program with command, agent or path. Without them, only a Job without workers can hand the rollouts out")
	}
	return p, err
}

// terminalOf returns the sandboxes of the job's environment, or nil if it has no terminal tasks.
func terminalOf(job Job) (*sandbox.TaskOpener, error) {
	ability := job.Agent.Env.Abilities().Terminal
	if ability == nil {
		return nil, nil
	}
	opener, ok := ability.(*sandbox.TaskOpener)
	if !ok {
		// The job takes this environment for a sandbox. Without one, the model's commands would run on the host.
		return nil, errors.New("a program needs the sandbox of `env: terminal`, and the ability Terminal of this environment does not come from it: wrap what terminal.New returns")
	}
	if opener.Env != any(job.Agent.Env) {
		job.warn(notice.EnvWrapper, "the program runs in the sandbox of `env: terminal` itself, so the Reset, Step and Finish of the environment that wraps it are not called. "+
			"If only the task's tests and the job's rewards are to score it, write `warnings: {env-wrapper: ignore}`")
	}
	return opener, nil
}

// Code returns the SHA-256 of the user's files that a command runs, by their paths.
func (p *Player) Code() map[string]string {
	if p.command == nil {
		return nil
	}
	return p.command.code
}

// Play plays a rollout or a branch to its end, or takes it from the log.
func (p *Player) Play(ctx context.Context, x agent.Expansion) ([]agent.Checkpoint, error) {
	if x.Decisions > 0 {
		return p.playPast(ctx, x)
	}
	if x.From != nil && branchPointOf(x) == nil {
		return nil, blame.Mark(blame.Job, errors.New("a program plays from the root or from one of its branch points to the end, and the search asks for something else"))
	}
	if err := p.checkPictures(ctx, x.Task); err != nil {
		return nil, err
	}
	p.showColumns(slices.Values([]rollout.Task{x.Task})) // if a trainer brings the rows, the start had none
	r := &branchRecord{}
	from := lineageOf(x, r)
	if s, ok := loggedRollout(p.rolloutLog(x), x.Task, from); ok && p.canReuse(s) {
		if x.Step != nil {
			x.Step(slices.Collect(s.Turns())[from.From.Len():])
		}
		p.noteMain(s)
		p.warnOfUncertainMain(ctx, s)
		return p.checkpoints(x, s, r), nil
	}
	s, err := p.playUntilAnswered(ctx, x, r)
	// A branch whose replay differs would continue from other files than the model has seen. Another try
	// would most likely differ again, so it is dropped without a score.
	if m, ok := errors.AsType[*gateway.Mismatch](err); ok {
		s = droppedBranch(*x.From, m)
		*r = branchRecord{}
		err = nil
		p.job.warn(notice.BranchDropped, secret.Of(ctx).Scrub(fmt.Sprintf("task %s: a branch did not reproduce its parent, so it is dropped and not scored: %v", x.Task.ID, m)))
	}
	if err != nil {
		// The job scores a rollout that has ended, so one that the infrastructure has broken must look unfinished.
		s.Stop = ""
		s.Failure = nil
		s.Settled = nil
		s.Output = nil
	} else if s.Reason().Scored() || facts.Dropped(s.Failure) {
		s.Failure = secret.Of(ctx).Failure(s.Failure)
		p.warnOfUncertainMain(ctx, s)
		// A resume takes a logged rollout without playing it, and would get past the refusal that it has caused.
		if p.job.Warnings.Err() == nil {
			err = logRollout(p.rolloutLog(x), s, from)
		}
		if err != nil {
			return nil, err
		}
	}
	return p.checkpoints(x, s, r), err
}

// canReuse reports whether a logged rollout is one that this job could have played.
func (p *Player) canReuse(s rollout.State) bool {
	trainsSeveralNames := tally.CountSeveralNames.In(s.Counts) > 0 && !p.KnownAgent
	return !trainsSeveralNames || !p.job.Warnings.StopsAt(notice.ProgramModels)
}

// playUntilAnswered plays a rollout until its program has got each reply that it has waited for.
func (p *Player) playUntilAnswered(ctx context.Context, x agent.Expansion, r *branchRecord) (rollout.State, error) {
	var plays gateway.Plays
	step, counted := x.Step, new(atomic.Int64)
	for {
		x.Step = afterFirst(counted.Load(), counted, step)
		t := &execution{task: x.Task, plays: &plays}
		s, err := p.play(ctx, x, t, r)
		if t.session == nil || ctx.Err() != nil {
			return s, err
		}
		again, stuck := plays.Again(t.session)
		if again {
			continue
		}
		if err == nil && plays.Dropped() {
			p.job.warn(notice.ProgramDeadline, fmt.Sprintf("task %s: the program gave up a request, and asked something else when it was played again. "+
				"Leaving the slow reply out would favour short replies. Let the program wait for each reply, as with `timeout=None` in its client", x.Task.ID))
		}
		return s, cmp.Or(stuck, err)
	}
}

// afterFirst returns a step function for one play, which leaves out so many turns, because earlier plays have reported
// them. It adds those that it reports to counted.
func afterFirst(turns int64, counted *atomic.Int64, step func([]*rollout.Turn)) func([]*rollout.Turn) {
	if step == nil {
		return nil
	}
	return func(added []*rollout.Turn) {
		skipped := min(turns, int64(len(added)))
		turns -= skipped
		counted.Add(int64(len(added)) - skipped)
		step(added[skipped:])
	}
}

// play runs the program for one rollout, and scores it. It fills the record r if the rollout may get branches.
func (p *Player) play(ctx context.Context, x agent.Expansion, t *execution, r *branchRecord) (s rollout.State, err error) {
	t.limit = cmp.Or(p.config.Timeout, safetyTimeout)
	t.seed = p.seedOf(x)
	*r = branchRecord{}
	if p.terminal != nil {
		t.git = gitDatesOf(branchPointOf(x))
		t.attempt, err = p.terminal.Open(ctx, x.Task, x.Log, t.git.Setup, p.command.mounts...)
		if err != nil {
			return s, err
		}
		defer t.attempt.Box.Close()
		t.git = t.git.afterSetup(t.attempt.GitDates, time.Now())
		t.limit = cmp.Or(p.config.Timeout, t.attempt.AgentTime, t.limit)
	}
	if from := branchPointOf(x); x.Keep || from != nil {
		t.workspace = newWorkspace(t.attempt, from)
		t.session = p.job.Gateway.OpenAt(ctx, p.Model, x, t.workspace, from.past())
	} else {
		t.session = p.job.Gateway.Open(ctx, p.Model, x)
	}
	t.plays.Prepare(t.session)
	defer p.track(t)()
	end := p.run(ctx, t)
	why, f := end.stopReason(t)
	s, err = t.session.Finish(why, f)
	// A rollout that fails later keeps its branch points. Otherwise its failure would decide whether it gets branches.
	if x.Keep {
		*r = recordOf(t)
	}
	p.noteMain(s)
	end.err = cmp.Or(end.err, p.sharedHang(t, end))
	if _, mismatch := errors.AsType[*gateway.Mismatch](err); mismatch && (end.err != nil || t.session.Requests() == 0) {
		err = nil // the program had no chance to reproduce anything
	}
	if err == nil && end.err == nil {
		err = p.unscoredCrash(ctx, t, s, end)
	}
	if t.session.Requests() > 0 {
		p.caches.noteRequest(x.Task)
	}
	switch {
	case err == nil && s.Failure != nil && s.Failure.Cause == facts.RefusedRequest:
		// Whatever the program did next may be an effect of the refusal, and another try would be refused too.
		return s, nil
	case err != nil || end.err != nil:
		return s, cmp.Or(err, end.err)
	case t.session.Requests() == 0 && f == nil:
		return s, p.caches.assignBlame(t, p.noRequestError(t, nil), &p.job)
	case t.session.Requests() == 0:
		// The model has said nothing, so it cannot be the cause, and a 0 would be wrong.
		return s, p.noRequestError(t, f)
	case !s.Reason().Scored():
		return s, nil
	}
	p.noteUnsentPictures(t, s)
	s, err = p.score(ctx, t, s, end)
	if err != nil || t.workspace == nil {
		return s, err
	}
	t.workspace.addCounts(s.Counts)
	return s, nil
}

// verify lets the tests score the sandbox of a task, and adds the diffs of the files that the program has changed.
func (p *Player) verify(ctx context.Context, t *execution) (*rollout.Transition, error) {
	diffs := t.attempt.Diffs(sandboxHome)
	tr, err := t.attempt.Verify(ctx)
	if err != nil {
		return nil, err
	}
	hide := p.secretMasker(ctx, t)
	for _, d := range diffs {
		d.Path = hide(d.Path)
		d.Patch = hide(secret.Of(ctx).HideInPatch(d.Patch))
		tr.Diffs = append(tr.Diffs, d)
	}
	return tr, nil
}

// score adds the output of the program to a rollout that has ended, and the reward from the task's tests or from the
// program itself.
func (p *Player) score(ctx context.Context, t *execution, s rollout.State, end exit) (_ rollout.State, err error) {
	s.Output = new(p.outputOf(ctx, t, end))
	if s.Reason() == rollout.StopProgramFailed {
		p.job.warn(notice.ProgramFailed, secret.Of(ctx).Scrub("the program failed after a reply, which counts as a mistake of the model, so the rollout is scored. \"Whose failure it is\" in `focus help reference/programs` says how to avoid that. The first error: "+s.Failure.Detail))
	}
	switch {
	case t.attempt != nil:
		// The tests score the files, however the program has ended: it may have crashed after a right fix.
		s.Settled, err = p.verify(ctx, t)
	case p.command != nil:
		// A command on the host gives no reward, so the rewards of the job decide alone.
	case end.reward != nil || end.agents != nil:
		s = p.withOwnScores(s, end)
	case end.timedOut || end.failure != "":
		// Without a score, the model could escape a bad reward with a reply that crashes the function.
		s.Settled = &rollout.Transition{Done: true, Outcome: new(0.0)}
	case p.job.OnlyObserved:
		// The function gives no reward, so the sum of the job's rewards counts.
		s.Settled = &rollout.Transition{Done: true, Outcome: new(0.0)}
	case end.noReward != "" && (p.job.MustReward || p.job.RewardsOutcome):
		// The function has returned its answer, and the job expects a number from it. A 0 would hide that mistake.
		s.Stop = rollout.StopFailed
		s.Failure = &rollout.Failure{
			Class: rollout.FailureInfrastructure, Cause: scoring.CauseNoReward,
			Detail: p.secretMasker(ctx, t)(end.noReward) + ". Return a number, or score its output with a `reward` other than env",
		}
	case p.job.MustReward:
		// The function has ended well and returned None. That is a mistake of its author, and no 0.
		s.Stop = rollout.StopFailed
		s.Failure = &rollout.Failure{
			Class: rollout.FailureInfrastructure, Cause: scoring.CauseNoReward, Detail: "it returned None, and the job has no reward: return a number, or add `reward`",
		}
	}
	return s, err
}

// track lists a session as running until the returned function is called.
func (p *Player) track(t *execution) func() {
	s := t.session
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open[s] = t.task.Key()
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.open, s)
		if s.Requests() > 0 {
			p.silent = nil
		}
	}
}

// noRequestError returns the error of a program that has sent no request.
func (p *Player) noRequestError(t *execution, f *rollout.Failure) error {
	how := noRequestAdvice
	if f != nil {
		how = f.Detail
	}
	err := noRequest("the program ended before its first request: " + how)
	if others := t.session.OtherModels(); len(others) > 0 {
		err = onlyOthersError(others, f)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	// A long rollout may have sent its first request and still run. It shows that the program can work.
	for s := range p.open {
		if p.silent != nil && s.Requests() > 0 {
			p.silent = nil
		}
	}
	if p.silent != nil {
		p.silent[t.task.Key()] = true
		// One odd task can crash a program. Several, and no request so far, mean that it cannot start at all.
		if len(p.silent) >= maxSilent {
			return blame.Mark(blame.Job, err)
		}
	}
	return err
}

// noRequest is the error of a program that has ended without a request for the trained policy.
type noRequest string

func (s noRequest) Error() string { return string(s) }
func (noRequest) Cause() string   { return "no_request" }
