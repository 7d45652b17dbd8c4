package training

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"focus/cmd/internal/job"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/host/ctxsync"
	"focus/internal/host/release"
	"focus/internal/turn/picture"
	"focus/policy"
	"focus/rollout"
)

// Config says how a job serves its trainer.
type Config struct {
	// MaxStaleness is the most weight updates between the start of a group and its delivery. 0 is on-policy.
	MaxStaleness int
	// Version names the weights at the start. Empty: they keep the name that the policy has for them.
	Version rollout.PolicyVersion
	// StepOffset says that each version is a number, and that the trainer's step is that number plus this offset.
	// Nil: the steps are counted by the updates of the weights.
	StepOffset *int
}

// trainerStep returns the trainer's number for the step whose batch these weights sample, or nil if it is not known.
func (c Config) trainerStep(version rollout.PolicyVersion) *int {
	number, err := strconv.Atoi(string(version))
	if c.StepOffset == nil || err != nil {
		return nil
	}
	return new(number + *c.StepOffset)
}

// Errors that a trainer handles in its own way.
var (
	ErrNoTasksLeft = errors.New("the job has too few tasks left")
	ErrEnded       = errors.New("the job has ended")
)

// Session is a job with its trainer. It is safe for concurrent use. Its calls wait until the job has begun.
type Session struct {
	// asked counts the groups of the open calls of Play, and lastSize is the number of groups in the last call of
	// Batch.
	asked, lastSize atomic.Int64

	cfg Config
	run job.Driven
	// pause is the policy's function that pauses its requests.
	pause func(context.Context) (resume func(), err error)
	// weightsGate is passed by each call that needs the same weights throughout. It is shut while they change.
	weightsGate ctxsync.Gate
	// changingServers is held by a move once it has shut that gate, and by a reload.
	changingServers *semaphore.Weighted
	outageWait      *blame.OutageWait
	// reading lets one call at a time read the trainer's rows.
	reading sync.Mutex
	// recording lets one call at a time write its step.
	recording sync.Mutex

	mu sync.Mutex
	// changed is closed and replaced whenever mu is unlocked after a change.
	changed chan struct{}
	begun   bool
	// playable says that there is a task: one of the job, or a row of the trainer. Begin waits for it.
	playable bool
	ended    error
	life     life
	schedule *schedule
	weights  weights
	// reloading says that servers which have restarted load the weights again. lostWeightsErr says why some cannot.
	reloading      bool
	lostWeightsErr error
	// playing has the groups that the engine has.
	playing map[rollout.TaskID]*group
	// calls has the open calls that play the trainer's own rows.
	calls map[*call]bool
	// trainerQueue has the trainer's own tasks that the engine has not got yet.
	trainerQueue []*group
	// draws counts the new draws of all sources, and lastDraws has the number of each source's last one, by its
	// name. No such number is above draws.
	draws     int
	lastDraws map[string]int
	// taskDraws counts the draws of each task that was played across updates.
	taskDraws map[taskName]int
	// lengthBias has the groups of all calls of RecordStep.
	lengthBias lengthBias
	// dropped counts the groups that were not delivered since the last batch.
	dropped dropCounts
	// spent has what the job did since then.
	spent tally.Spent
	// disk says what the disk did since then.
	disk  func() tally.Disk
	clock trainerClock
	// unfilled counts the calls of Batch that have found too few groups, and policyUsers those of WithPolicy.
	unfilled, policyUsers int
	// totals has the steps of this process, and the groups that were dropped before the last one.
	totals Totals
	// took counts the groups that the run has written. counted is the [result].number of the last of them that a
	// state does not bring again.
	took, counted int
	// lastTree is a tree of the last batch.
	lastTree rollout.TreeID
	// restoredTree is [State].Last of the state that was loaded last.
	restoredTree rollout.TreeID
	// batchErr is an error for the next batch that cannot be filled.
	batchErr error

	// evaluations and handedOut have locks of their own.
	handedOut   handedOut
	evaluations rundir.EvaluationRuns
}

// New returns a session for a [job.Trainer].
func New(c Config) *Session {
	return &Session{
		cfg: c, weightsGate: ctxsync.NewGate(), changingServers: semaphore.NewWeighted(1), changed: make(chan struct{}),
		playing: map[rollout.TaskID]*group{}, calls: map[*call]bool{},
		lastDraws: map[string]int{}, taskDraws: map[taskName]int{},
	}
}

// change calls f under the lock, and wakes all who wait.
func (s *Session) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	s.wake()
}

func (s *Session) wake() {
	s.tick()
	close(s.changed)
	s.changed = make(chan struct{})
}

// await calls done under the lock after each change, until it returns true.
func (s *Session) await(ctx context.Context, done func() bool) error {
	for {
		s.mu.Lock()
		changed := s.changed
		err := cmp.Or(s.ended, ctx.Err())
		over := err != nil || s.begun && done()
		s.mu.Unlock()
		if over {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// Ready waits until the job has begun. Its error says why it did not, or why it has ended.
func (s *Session) Ready(ctx context.Context) error { return s.await(ctx, func() bool { return true }) }

// End says that the job has ended, with an error or nil. All calls return then.
func (s *Session) End(err error) {
	s.change(func() {
		s.ended = ErrEnded
		if err != nil {
			s.ended = fmt.Errorf("%w: %w", ErrEnded, err)
		}
		if err != nil && s.lostWeightsErr != nil {
			s.ended = errors.Join(s.ended, s.lostWeightsErr)
		}
		for c := range s.calls {
			c.end(s.ended)
		}
	})
}

// Begin implements [job.Driver].
func (s *Session) Begin(ctx context.Context, run job.Driven, c *engine.Config) error {
	if s.cfg.MaxStaleness > 0 && run.Algorithm.SearchMemory().Shared {
		return errors.New("max_staleness: the search reads `shared`, and timing would decide what a group sees that begins ahead of its batch: set max_staleness to 0")
	}
	life, err := nextLife(run)
	if err != nil {
		return err
	}
	c.Policy = job.Pausable(c.Policy)
	c.Memory = s.memoryOf
	c.Streamed = s.isAcrossUpdates
	c.Demand = func() engine.Demand { return engine.Demand{Groups: int(s.asked.Load() + s.lastSize.Load())} }
	ofRun := run.Adviser.Sample
	run.Adviser.Sample = func(m tally.Moment, d time.Duration) {
		ofRun(m, d)
		s.sample(m, d)
	}
	s.outageWait = c.OutageWait
	s.pause = c.Policy.Abilities().Control().Pause
	first := s.firstWeights(ctx, run, life)
	s.change(func() {
		s.run = run
		s.disk = run.WatchDisk()
		s.life = life
		s.begun = true
		s.playable = run.Schedule.Planned > 0
		s.schedule = s.newSchedule()
		s.weights = first
	})
	return s.await(ctx, func() bool { return s.playable })
}

// Description tells a trainer what kind of rows it will get.
type Description struct {
	Dir          string                `json:"dir"`
	Tasks        int                   `json:"tasks"`
	MaxStaleness int                   `json:"max_staleness"`
	Version      rollout.PolicyVersion `json:"version"`
	// Release is the version of the program, which a client on another machine cannot know otherwise.
	Release string `json:"release"`
	// Search, Credit and Context are kinds. Rollouts is the size of a group, or 0 if it varies.
	Search   string             `json:"search"`
	Credit   string             `json:"credit"`
	Context  string             `json:"context"`
	Rollouts int                `json:"rollouts"`
	Branches bool               `json:"branches"`
	Policy   policy.Description `json:"policy"`
	// Objects says that code of the job runs in the Python process that has started it.
	Objects bool `json:"objects,omitempty"`
	// SearchRemembers says that the search writes to the state of the job.
	SearchRemembers bool `json:"search_remembers,omitempty"`
	// LogFormat is json if the trainer should print its warnings about the job as JSON too.
	LogFormat string `json:"log_format,omitempty"`
}

// Describe waits until the job has begun, and describes it.
func (s *Session) Describe(ctx context.Context) (d Description, err error) {
	err = s.await(ctx, func() bool {
		r, c := s.run, s.run.Plan.Config
		d = Description{
			Dir: r.Dir, Tasks: r.Schedule.Planned, MaxStaleness: s.cfg.MaxStaleness, Version: s.weights.Version, Release: release.Number,
			Search: c.Search.Kind, Credit: c.Credit.Kind, Context: c.ContextKinds(),
			Rollouts: r.Algorithm.Strategy.Rollouts, Branches: r.Algorithm.Strategy.Inner(), Policy: r.Model.Can.Description, Objects: r.Plan.Caller != nil,
			LogFormat: string(c.Run.LogFormat), SearchRemembers: r.Algorithm.SearchMemory().IsUsed(),
		}
		return true
	})
	return d, err
}

// Warnings waits until the job has begun, and returns the warnings of its run. It works also when the job has
// ended, because one of them may say why.
func (s *Session) Warnings(ctx context.Context) ([]notice.Warning, error) {
	err := s.Ready(ctx)
	s.mu.Lock()
	run, begun := s.run, s.begun
	s.mu.Unlock()
	if !begun {
		return nil, err
	}
	return run.Warnings(ctx), nil
}

// Pictures waits until the job has begun, and returns the pictures of its run. It works also when the job has
// ended, because a trainer may still be reading its last batch.
func (s *Session) Pictures(ctx context.Context) (*picture.Store, error) {
	err := s.Ready(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.begun {
		return nil, err
	}
	return s.run.Pictures(), nil
}
