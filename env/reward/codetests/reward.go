package codetests

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/tidwall/gjson"
	"github.com/zeebo/xxh3"
	"golang.org/x/sync/semaphore"

	"focus/env/python"
	"focus/env/reward"
	"focus/internal/config/defaults"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/standstill"
	"focus/internal/fault/throttle"
	"focus/internal/sandbox"
	"focus/internal/task/codetask"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// Config has the keys of the reward.
type Config struct {
	// Share gives the share of the tests that pass. Default false: 1 if all pass, and else 0.
	Share bool `yaml:"share"`
	// Timeout is the time limit of one test case, or of all asserts of a row, such as 2s. It counts
	// computing and sleeping, but not waiting for a CPU. As in their own checkers, the tests of a row get 3 times
	// as much for pytest, 12 times for EvalPlus and 24 times for unittest. Default 10s.
	Timeout time.Duration `yaml:"timeout" default:"10s"`
	// AllowHacks gives a reward hack the reward that the tests give in plain Python, for comparing with a
	// leaderboard. The hack is still named and counted. Default false.
	AllowHacks bool `yaml:"allow_hacks"`
}

// Validate reports every problem of the keys.
func (c Config) Validate() error {
	if c.Timeout != 0 && (c.Timeout < time.Second/2 || c.Timeout > time.Hour) {
		return fmt.Errorf("timeout: %s is not from 500ms to 1h", c.Timeout)
	}
	return nil
}

type scorer struct {
	Config
	python  interpreter
	openBox func(context.Context) (box, error)
	// slots bounds the replies that are tested at once. Each has at most two sandboxes.
	slots *semaphore.Weighted
	// lane lowers the number of replies that are tested at once when the host runs short of resources.
	lane throttle.Lane
	// references caches the results of the tests on reference solutions, for the few rows that have needed them.
	references standstill.Memo[xxh3.Uint128, referenceRun]
	warnings   *notice.Channel
}

// rowTests are the tests of a row, with what else the reward needs of it.
type rowTests struct {
	codetask.Tests
	// reference is the code of the row's first reference solution, or empty. packages are the packages that all its
	// solutions import.
	reference string
	packages  []string
	// isCanonical says that the reference solution is meant to be right. A column such as "code" can hold what the
	// model is to mend.
	isCanonical bool
}

// timeLimit returns the time limit of one process that runs a reply.
func (c Config) timeLimit(t rowTests) time.Duration {
	return c.Timeout * time.Duration(max(1, t.TimeFactor))
}

// New returns the reward `tests`, after it has checked that Python runs in a sandbox. Where no namespaces can be made,
// the sandbox uses Landlock.
func New(ctx context.Context, c Config, py python.Config, boxes Sandbox) (reward.Reward, error) {
	if boxes.Job.LeftToWorkers() {
		return withoutSandbox(c), nil
	}
	return newReward(ctx, c, py, boxes, sandbox.NewForCode)
}

func newReward(ctx context.Context, c Config, py python.Config, boxes Sandbox, newHost func(context.Context, Sandbox) (*sandbox.Host, error)) (reward.Reward, error) {
	found, err := chooseInterpreter(ctx, py, boxes)
	if err != nil {
		return reward.Reward{}, err
	}
	boxes.Limits.Disk = cmp.Or(boxes.Limits.Disk, 1<<30)
	host, err := newHost(ctx, boxes)
	if err != nil {
		return reward.Reward{}, err
	}
	if boxes.Harbor != nil {
		py.Workers = cmp.Or(py.Workers, sandbox.RentedParallel)
	}
	workers := cmp.Or(py.Workers, sandbox.Fitting(sandbox.Cores()))
	s := &scorer{
		Config:   defaults.Fill(c),
		python:   found,
		openBox:  boxOpener(host, found),
		slots:    semaphore.NewWeighted(int64(workers)),
		lane:     throttle.Lane{Most: workers, Sandboxed: true},
		warnings: boxes.Warnings.Or(boxes.Notice),
	}
	if err := s.selfTest(ctx); err != nil {
		return reward.Reward{}, errors.Join(cmp.Or(ctx.Err(), err), host.Close())
	}
	return withAbilities(reward.Reward{Name: "tests", Score: s.score, Check: s.check, Close: host.Close}), nil
}

// selfTest scores a reply that is known to be right. A Python that starts but cannot import its own modules
// would otherwise give 0 to every reply of the job.
func (s *scorer) selfTest(ctx context.Context) error {
	tests := rowTests{Names: []string{"f"}, Cases: []codetask.Case{{Input: "[1]", Output: "2"}}, Imports: true}
	o, err := s.runTests(ctx, tests, "def f(x): return ceil(x + 0.5)")
	if blame.IsShortage(err) {
		return err
	}
	if o.Failed != passed {
		err = fmt.Errorf("a right reply fails (%s)", o.Failed)
	}
	if err != nil && s.python.inImage() {
		return fmt.Errorf("python3 does not run in a sandbox: %w. Its image must have Python 3.9 or newer", err)
	}
	if err != nil {
		return fmt.Errorf("%s does not run in a sandbox: %w. All users must be able to read its files; or set python.interpreter to another Python", s.python.Program, err)
	}
	return nil
}

func testsOf(t rollout.Task) (rowTests, error) {
	tests, err := codetask.OfTask(t)
	if err != nil {
		return rowTests{}, fmt.Errorf("%w: %w", errUnusable, err)
	}
	row := gjson.ParseBytes(t.Row)
	found := rowTests{Tests: tests, packages: codetask.Packages(row), isCanonical: row.Get("canonical_solution").Str != ""}
	if solutions := codetask.References(row); solutions != nil {
		found.reference = tests.Code(solutions[0])
	}
	return found, nil
}

// inRow adds to an error which row it is about.
func inRow(t rollout.Task, err error) error {
	return fmt.Errorf("%s: %w", cmp.Or(t.Origin, "task "+string(t.ID)), err)
}

// check refuses rows without tests, rows that need a missing package, and asserts that do not compile or never
// get to the reply.
func (s *scorer) check(tasks []rollout.Task) error {
	ctx := context.Background() // the checker has a time limit of its own
	var c *checker
	for _, t := range tasks {
		tests, err := testsOf(t)
		if err != nil {
			return inRow(t, err)
		}
		// Test cases are plain data, so reading them has already checked them.
		if tests.Cases != nil && len(tests.packages) == 0 {
			continue
		}
		if c == nil {
			c, err = s.startChecker(ctx, s.Timeout+timeToCheck(tasks))
			if blame.IsShortage(err) {
				return err // the job tries again with fewer sandboxes at once
			}
			if err != nil {
				return blame.Mark(blame.Outage, err)
			}
			defer c.close()
		}
		if err := dryRun(ctx, c, s.newRequest(tests)); err != nil {
			return inRow(t, err)
		}
	}
	return nil
}

// timeToCheck returns the time limit for one checker to check all rows: a tenth of a second for each row, and a second
// for each 50 kB to parse.
func timeToCheck(tasks []rollout.Task) (limit time.Duration) {
	for _, t := range tasks {
		limit += time.Second/10 + time.Duration(len(t.Row)/5000)*time.Second/10
	}
	return limit
}

// dryRun runs asserts up to their first use of the reply.
func dryRun(ctx context.Context, c *checker, r request) error {
	r.DryRun = true
	v, err := c.run(ctx, r, func([]byte) []byte { return nil })
	if v != passed {
		// Tests that hang before they call the reply would give 0 to all replies.
		return fmt.Errorf("%w: they fail without any reply (%s)", errUnusable, v)
	}
	return err
}

func (s *scorer) score(ctx context.Context, samples []reward.Sample) []reward.Score {
	scores := make([]reward.Score, len(samples))
	var running sync.WaitGroup
	ctx = throttle.With(ctx, nil) // outside a job, the samples of this call share one throttle for the host
	for i := range samples {
		running.Go(func() {
			err := s.lane.Do(ctx, func(ctx context.Context) (err error) {
				scores[i], err = s.scoreOne(ctx, samples[i])
				return err
			})
			if err != nil {
				scores[i] = failedScore(samples[i].Task, err)
			}
		})
	}
	running.Wait()
	return scores
}

func (s *scorer) scoreOne(ctx context.Context, sample reward.Sample) (reward.Score, error) {
	if err := s.slots.Acquire(ctx, 1); err != nil {
		return reward.Score{}, err
	}
	defer s.slots.Release(1)
	tests, err := testsOf(sample.Task)
	if err != nil {
		return reward.Score{}, err
	}
	o, err := s.runAgainIfLost(ctx, tests, tests.Code(tests.Trim(sample.Answer())))
	if err == nil {
		err = s.blameRefusal(ctx, tests, o)
	}
	if err != nil {
		return reward.Score{}, err
	}
	value := s.value(o)
	extra, _ := json.Marshal(o) // an outcome has only numbers and texts, so this cannot fail
	return reward.Score{Value: &value, Extra: extra, Report: o.report(), Hack: o.hack}, nil
}

// failedScore returns a score without a value. The reply has not caused err, so 0 could punish a right one.
func failedScore(t rollout.Task, err error) reward.Score {
	return reward.Score{Failure: scoring.OfBuiltIn(failureOf(t, err))}
}

func failureOf(t rollout.Task, err error) *rollout.Failure {
	if sandbox.IsOfProvider(err) {
		// The provider of the sandboxes did not come back, or has rejected its key. That stops the job.
		return blame.Failure(blame.Of(err), reward.CauseUnreachable, err)
	}
	if v := blame.Of(err); v == blame.Job || v == blame.Neighbour {
		// The host is short of resources: the reply does not fit even alone, or its rollout will be generated again.
		return blame.Failure(v, blame.CauseShortage, err)
	}
	if errors.Is(err, errUnusable) {
		// The user has to mend the row, so the failure names it.
		return blame.Failure(blame.Infrastructure, reward.CauseNoTruth, inRow(t, err))
	}
	return blame.Failure(blame.Infrastructure, reward.CauseCrashed, err)
}

// runAgainIfLost runs the tests in new sandboxes if a provider has lost a sandbox. The reply can be the cause, so the
// function tries only a few times.
func (s *scorer) runAgainIfLost(ctx context.Context, tests rowTests, code string) (o outcome, err error) {
	const tries = 3
	for range tries {
		o, err = s.runTests(ctx, tests, code)
		if !errors.Is(err, sandbox.ErrRentedLost) {
			break
		}
	}
	return o, err
}
