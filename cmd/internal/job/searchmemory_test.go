package job

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/env/reward"
	"focus/internal/config"
	"focus/internal/fault/blame"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// sight is what one call of a search has seen. Trail depends on the order of all earlier groups.
type sight struct{ Visits, Groups, Trail, Last float64 }

// rememberingJob is a job whose search notes what it sees. The tasks have the ids 0, 1, 2 and so on.
type rememberingJob struct {
	tasks, epochs int
	usesState     bool
	// fails names the position of a group whose search fails after it has written, or is 0.
	fails int
	more  string

	mu   sync.Mutex
	seen map[int][]sight
	path string
}

func (j *rememberingJob) positionOf(task rollout.Task) int {
	row, _ := strconv.Atoi(string(task.ID)) // the ids are numbers
	return task.Draw*j.tasks + row
}

// search lets the size of its group depend on its memory, so that the digest shows a wrong one.
func (j *rememberingJob) search(_ context.Context, t *search.FuncTree) error {
	visits, _ := t.State["visits"].(float64)
	position := j.positionOf(t.Task)
	j.mu.Lock()
	j.seen[position] = append(j.seen[position], sight{visits, t.Shared["groups"], t.Shared["trail"], t.Shared["last"]})
	j.mu.Unlock()
	t.AddShared("groups", 1, 1)
	if j.usesState {
		t.State["visits"] = visits + 1
	}
	paths, err := t.Expand(search.Fork{From: t.Root.Times(2 + int(visits+t.Shared["trail"])%3)})
	if err != nil {
		return err
	}
	if position == j.fails && j.fails > 0 {
		return errors.New("broken")
	}
	letters := 0
	for _, path := range paths {
		letters += strings.Count(path.End().Text(), "a")
	}
	t.AddShared("trail", float64(letters), 0.75)
	t.AddShared("last", float64(position), 0)
	return nil
}

func (j *rememberingJob) registry(script scripted.Script, score func(context.Context, []reward.Sample) []reward.Score) *Registry {
	r := withReward(script, score)
	config.Register(&r.Strategies, "remembers", "", func(Deps, none) (search.Strategy, error) {
		return search.Func{Run: j.search, UsesState: j.usesState, UsesShared: true, PlannedRollouts: 3}.Strategy(), nil
	})
	return r
}

func (j *rememberingJob) text(t *testing.T) string {
	if j.path == "" {
		var rows []string
		for i := range j.tasks {
			rows = append(rows, fmt.Sprintf(`{"id":"%d","prompt":"x"}`, i))
		}
		j.path = fileOfTasks(t, rows...)
		j.seen = map[int][]sight{}
	}
	return fmt.Sprintf("tasks: {path: %q, epochs: %d%s}\nreward: tested\npolicy: scripted\nsearch: remembers\nrun: {retries: -1}\nwarnings: {method-broke: show}", j.path, j.epochs, j.more)
}

// play goes on with the run in dir. It is killed at a request, and has an outage at a call of the reward.
func (j *rememberingJob) play(t *testing.T, dir string, concurrency int, kill, outage int64) (Summary, error) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var scored atomic.Int64
	r := j.registry(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if c.N == kill {
			cancel()
		}
		time.Sleep(time.Millisecond << (c.Sampling.Seed % 11))
		return answering(ctx, c)
	}, func(ctx context.Context, s []reward.Sample) []reward.Score {
		out := byDifficulty(ctx, s)
		if scored.Add(1) == outage {
			out[0] = reward.Score{Failure: blame.Failure(blame.Outage, "down", context.DeadlineExceeded)}
		}
		return out
	})
	return resumed(t, r, j.text(t), dir, fmt.Sprint("run.concurrency=", concurrency)).Run(ctx, Options{Out: dir, Resume: true})
}

// requireSights computes what each group must have seen, from the rule in the manual and the sampled tokens of a run.
// Every call of the search so far must have seen that, in whichever run or try.
func (j *rememberingJob) requireSights(t *testing.T, dir string) {
	letters := map[int]int{}
	for _, s := range samplesOf(t, dir) {
		position := j.positionOf(rollout.Task{ID: s.TaskID, Draw: s.Info.Task.Draw})
		for _, id := range s.TokenIDs[s.PromptLen:] {
			if id == 'a' {
				letters[position]++
			}
		}
	}
	require.Len(t, j.seen, len(letters)+min(1, j.fails))
	for position, sights := range j.seen {
		var want sight
		for earlier := range position {
			count, hasRows := letters[earlier]
			if hasRows && j.usesState && earlier%j.tasks == position%j.tasks {
				want.Visits++
			}
			if hasRows && position-earlier >= max(32, position/4) {
				want.Groups++
				want.Trail = 0.75*want.Trail + float64(count)
				want.Last = float64(earlier)
			}
		}
		for _, got := range sights {
			assert.InDelta(t, want.Trail, got.Trail, 1e-9, "position %d", position)
			got.Trail = want.Trail
			require.Equal(t, want, got, "position %d", position)
		}
	}
}

func TestTheMemoryOfASearchDependsOnNoTimingOrInterruption(t *testing.T) {
	for name, j := range map[string]*rememberingJob{
		"many tasks":                  {tasks: 75, epochs: 2},
		"tasks that pass each other":  {tasks: 5, epochs: 30, usesState: true, fails: 41},
		"tasks that rest in an epoch": {tasks: 20, epochs: 9, more: ", max_rest: 2"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				want, err := j.play(t, t.TempDir(), 1, -1, -1)
				require.NoError(t, err)
				require.False(t, want.Stopped)
				require.Equal(t, j.more != "", want.Rested > 0)

				dir := t.TempDir()
				got, _ := j.play(t, dir, 512, 130, -1)
				require.True(t, got.Stopped)
				got, err = j.play(t, dir, 7, -1, 15)
				require.Error(t, err)
				require.Less(t, got.Groups, want.Groups-10, "the groups that would see the lost one wait for it")
				// Without the lists of outcomes, a resumed run reads them from the rows.
				require.NoError(t, os.Remove(filepath.Join(dir, "outcomes", "000000.json")))
				got, err = j.play(t, dir, 512, -1, -1)
				require.NoError(t, err)
				require.False(t, got.Stopped)
				require.Equal(t, want.Verified.Digest, got.Verified.Digest)
				j.requireSights(t, want.Dir)
			})
		})
	}
}

func TestAResumeOfASearchWithAMemoryReadsNoOldRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &rememberingJob{tasks: 30, epochs: 3, usesState: true}
		want, err := j.play(t, t.TempDir(), 64, -1, -1)
		require.NoError(t, err)
		dir := t.TempDir()
		got, _ := j.play(t, dir, 64, 170, -1)
		require.True(t, got.Stopped)
		shard := filepath.Join(dir, "shards/samples-000000.arrows")
		flipBit(t, shard, 5000)
		// Only the check at the end of the run finds the damage.
		got, _ = j.play(t, dir, 64, -1, -1)
		require.Equal(t, 90, got.Groups)
		j.requireSights(t, want.Dir)
	})
}

func TestAJobWithSharedNumbersKeepsManyGroupsInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// The epochs of a task do not wait for each other, because it has no state.
		j := &rememberingJob{tasks: 2, epochs: 16}
		release := make(chan struct{})
		r := j.registry(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			<-release
			return answering(ctx, c)
		}, byDifficulty)
		dir := t.TempDir()
		l := resumed(t, r, j.text(t), dir, "run.concurrency=4096")
		var run sync.WaitGroup
		run.Go(func() {
			_, err := l.Run(t.Context(), Options{Out: dir, Resume: true})
			assert.NoError(t, err)
		})
		synctest.Wait()
		assert.Len(t, j.seen, 32)
		close(release)
		run.Wait()
	})
}

func TestAJobThatWaitsForSharedNumbersAsksForNoReplicas(t *testing.T) {
	for tasks, want := range map[int]string{8: "servers", 100: "methods"} {
		synctest.Test(t, func(t *testing.T) {
			j := &rememberingJob{tasks: tasks, epochs: 1}
			r := j.registry(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
				time.Sleep(time.Second)
				return answering(ctx, c)
			}, byDifficulty)
			dir := t.TempDir()
			sum, err := resumed(t, r, j.text(t), dir, "run.concurrency=4096").Run(t.Context(), Options{Out: dir, Resume: true})
			require.NoError(t, err)
			assert.Equal(t, want, sum.Bound.By, "%d tasks", tasks)
		})
	}
}

func TestAReplayGivesASearchTheMemoryThatItHad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &rememberingJob{tasks: 20, epochs: 3, usesState: true}
		sum, err := j.play(t, t.TempDir(), 64, -1, -1)
		require.NoError(t, err)
		plan, err := PlanReplay(j.registry(nil, byDifficulty), sum.Dir)
		require.NoError(t, err)
		l, err := plan.Open(t.Context())
		require.NoError(t, err)
		defer func() { require.NoError(t, l.Close()) }()
		var row *dataset.Sample
		for _, s := range samplesOf(t, sum.Dir) {
			if s.TaskID == "17" && s.Info.Task.Draw == 2 {
				row = s
			}
		}
		_, err = l.Replay(t.Context(), row)
		require.NoError(t, err)
		require.Len(t, j.seen[57], 2)
		j.requireSights(t, sum.Dir)
	})
}

// playOnce plays three epochs of one task with a search, and returns the first row of the last group.
func playOnce(t *testing.T, f search.Func) (*dataset.Sample, error) {
	r := withReward(answering, byDifficulty)
	config.Register(&r.Strategies, "own", "", func(Deps, none) (search.Strategy, error) { return f.Strategy(), nil })
	text := fmt.Sprintf("{tasks: {path: %q, epochs: 3}, reward: tested, policy: scripted, search: own}", fileOfTasks(t, `{"prompt":"x"}`))
	p, err := Parse(r, "job.yaml", []byte(text), nil)
	require.NoError(t, err)
	sum, err := p.Run(t.Context(), Options{Out: t.TempDir()})
	if err != nil {
		return nil, err
	}
	var first *dataset.Sample
	for _, s := range samplesOf(t, sum.Dir) {
		if first == nil || s.TreeID != first.TreeID {
			first = s
		}
	}
	return first, nil
}

// endless writes before each rollout, until the budget ends it.
func endless(write func(*search.FuncTree)) search.Func {
	run := func(_ context.Context, t *search.FuncTree) error {
		for {
			write(t)
			if _, err := t.Expand(search.Fork{From: t.Root.Times(1)}); err != nil {
				return err
			}
		}
	}
	return search.Func{Run: run, Budget: search.Cost{Leaves: 2}, UsesState: true, UsesShared: true}
}

func TestASearchThatItsBudgetEndsKeepsItsWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		row, err := playOnce(t, endless(func(t *search.FuncTree) {
			rounds, _ := t.State["rounds"].(float64)
			t.State["rounds"] = rounds + 1
			t.AddShared("n", rounds, 1)
		}))
		require.NoError(t, err)
		require.JSONEq(t, `{"0": {"rounds": 9}}`, row.Info.CreditState)
		require.Equal(t, []dataset.SharedAddition{{Name: "n", Amount: 6, Keep: 1}, {Name: "n", Amount: 7, Keep: 1}, {Name: "n", Amount: 8, Keep: 1}}, row.Info.SharedAdditions)
	})
}

func TestAWrongUseOfTheMemoryFailsASearchInGo(t *testing.T) {
	for want, write := range map[string]func(*search.FuncTree){
		"AddShared: amount is +Inf":    func(t *search.FuncTree) { t.AddShared("n", math.Inf(1), 1) },
		"has changed FuncTree.Shared":  func(t *search.FuncTree) { t.Shared["n"]++ },
		"FuncTree.State must be JSON":  func(t *search.FuncTree) { t.State["root"] = math.NaN() },
		"and may have 65536":           func(t *search.FuncTree) { t.State["text"] = strings.Repeat("x", 1<<16) },
		"declaration: set Func.UsesSh": func(t *search.FuncTree) { t.AddShared("n", 1, 1) },
		"declaration: set Func.UsesSt": func(t *search.FuncTree) { t.State = map[string]any{} },
	} {
		synctest.Test(t, func(t *testing.T) {
			f := endless(write)
			if strings.HasPrefix(want, "declaration") {
				f.UsesState, f.UsesShared = false, false
			}
			_, err := playOnce(t, f)
			require.ErrorContains(t, err, want)
		})
	}
}
