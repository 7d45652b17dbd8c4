package job

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/env"
	"focus/env/calculator"
	"focus/env/envtest"
	"focus/env/reward"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/config"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// resumed opens the job for the run in dir.
func resumed(t *testing.T, r *Registry, text, dir string, set ...string) *Live {
	t.Helper()
	p, err := Parse(r, "job.yaml", []byte(text), set)
	require.NoError(t, err)
	done, err := p.Resume(dir)
	require.NoError(t, err)
	require.Nil(t, done)
	l, err := p.Open(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	return l
}

func TestAResumedRunStoresLargeColumnsAsItHasBegun(t *testing.T) {
	dir := t.TempDir()
	stopped := make(chan struct{})
	close(stopped)
	_, err := open(t, guess, job, "output.large_columns=repeat").Run(t.Context(), Options{Out: dir, Stop: stopped})
	require.NoError(t, err)
	sum, err := resumed(t, registry(guess), job, dir).Run(t.Context(), Options{Out: dir, Resume: true})
	require.NoError(t, err)
	require.Equal(t, 5, sum.Verified.Format)
}

var lifeKeys = []string{"env={kind: calculator, max_number: 2, max_value: 8, min_ops: 2, max_ops: 3}", "agent.final_answer=false"}

// life continues the run in dir until the policy has answered the given number of requests.
func life(t *testing.T, s search.Strategy, dir string, replies int64) (Summary, error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r := registry(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if c.N >= replies {
			cancel()
			return nil, context.Canceled
		}
		return clumsy(ctx, c)
	})
	config.Register(&r.Strategies, "group", "", func(Deps, groupConfig) (search.Strategy, error) { return s, nil })
	return resumed(t, r, job, dir, lifeKeys...).Run(ctx, Options{Out: dir, Resume: true})
}

// A run that was cut again and again has the rows and the counts of one that was not.
func TestResumedRunIsTheWholeRun(t *testing.T) {
	for name, s := range strategies() {
		t.Run(name, func(t *testing.T) {
			if name != "group" && name != "tree-grpo" && name != "puct" {
				slowtest.Mark(t) // the log of replies resumes each strategy in the same way
			}
			whole, err := life(t, s, filepath.Join(t.TempDir(), "whole"), 1<<60)
			require.NoError(t, err)
			dir := filepath.Join(t.TempDir(), "run")
			var sum Summary
			asked, lives := int64(0), 0
			for sum.Stopped = true; sum.Stopped; lives++ {
				sum, err = life(t, s, dir, 10+chance.Int64N(15*(int64(lives)+1)))
				require.NoError(t, err)
				asked += sum.Replies.Asked
			}
			require.Greater(t, lives, 1)
			require.Equal(t, whole.Verified.Digest, sum.Verified.Digest)
			require.Equal(t, whole.Written, sum.Written)
			require.InDelta(t, whole.Reward, sum.Reward, 1e-9)
			whole.Reward = sum.Reward
			whole.FirstUnread, whole.FirstMalformed = sum.FirstUnread, sum.FirstMalformed // examples are from the last life
			require.Equal(t, whole.Seconds.Rollouts, sum.Seconds.Rollouts)
			whole.Seconds = sum.Seconds // the times differ between equal runs
			require.Equal(t, whole.Tally, sum.Tally)
			cut := int64(lives * 8) // at most one request of each rollout that was cut
			require.LessOrEqual(t, asked, whole.Replies.Asked+cut, "no reply is sampled twice")
		})
	}
}

func TestResumeIsRefused(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := open(t, guess, job).Run(ctx, Options{Out: dir})
	require.NoError(t, err)
	require.ErrorIs(t, rundir.CheckOut(dir), dataset.ErrHoldsRun)
	resume := func(text string, set ...string) error {
		p, err := Parse(registry(guess), "job.yaml", []byte(text), set)
		require.NoError(t, err)
		_, err = p.Resume(dir)
		return err
	}
	err = resume(job, "agent.max_steps=5", "sampling.top_k=3")
	require.ErrorContains(t, err, "agent.max_steps was 4 and is now 5; sampling.top_k was not set and is now 3")
	require.NoError(t, resume(job, "run.concurrency=2", "output.batch_rows=7"), "what does not change the replies can change")

	held, err := rundir.Lock(dir)
	require.NoError(t, err)
	require.ErrorContains(t, resume(job), "another focus process is writing to it")
	require.NoError(t, held.Close())

	l := resumed(t, registry(guess), job, dir)
	l.Sources[0].Tasks.(taskList)[2].Truth = []byte(`{"answer":"7"}`)
	_, err = l.Run(t.Context(), Options{Out: dir, Resume: true})
	require.ErrorContains(t, err, "the tasks of the environment are not those of the run: their rows are different")
}

// renamed is a policy with other weights.
type renamed struct{ policy.Policy }

func (renamed) Version() rollout.PolicyVersion { return "trained-2" }

func TestResumeWithOtherWeightsIsRefused(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	_, err := life(t, search.Group{Size: 4}.Strategy(), dir, 10)
	require.NoError(t, err)
	l := resumed(t, registry(clumsy), job, dir, lifeKeys...)
	l.Model.Policy = renamed{l.Model.Policy}
	_, err = l.Run(t.Context(), Options{Out: dir, Resume: true})
	require.ErrorContains(t, err, "weights trained-2 instead of ")
}

// A complete run needs no policy to say that it is complete.
func TestResumeOfACompleteRun(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	want, err := open(t, guess, job).Run(t.Context(), Options{Out: dir})
	require.NoError(t, err)
	p, err := Parse(registry(guess), "job.yaml", []byte(job), nil)
	require.NoError(t, err)
	got, err := p.Resume(dir)
	require.NoError(t, err)
	require.NotNil(t, got)
	require.Equal(t, want.Tally, got.Tally)
	require.Equal(t, want.Written, got.Written)
	require.Equal(t, want.Verified, got.Verified)
	require.False(t, got.Stopped)
}

// A run with a damaged file is never reported as complete. Its replies give the same rows again.
func TestResumeOfADamagedRun(t *testing.T) {
	slowtest.Mark(t)
	whole := filepath.Join(t.TempDir(), "run")
	want, err := open(t, guess, job).Run(t.Context(), Options{Out: whole})
	require.NoError(t, err)
	for _, state := range []dataset.State{dataset.StateComplete, dataset.StateOpen} {
		for _, name := range []string{"shards/samples-000000.arrows", "shards/nodes-000000.arrows", dataset.ManifestName} {
			t.Run(string(state)+"/"+name, func(t *testing.T) {
				dir := filepath.Join(t.TempDir(), "run")
				require.NoError(t, os.CopyFS(dir, os.DirFS(whole)))
				change := func(name string, f func([]byte) []byte) {
					path := filepath.Join(dir, name)
					b, err := os.ReadFile(path)
					require.NoError(t, err)
					require.NoError(t, os.WriteFile(path, f(b), 0o600))
				}
				change(dataset.ManifestName, func(b []byte) []byte {
					return bytes.Replace(b, []byte(dataset.StateComplete), []byte(state), 1)
				})
				change(name, func(b []byte) []byte { return b[:len(b)/2] })

				p, err := Parse(registry(guess), "job.yaml", []byte(job), nil)
				require.NoError(t, err)
				done, err := p.Resume(dir)
				require.Nil(t, done)
				if err == nil {
					l, oerr := p.Open(t.Context())
					require.NoError(t, oerr)
					defer func() { require.NoError(t, l.Close()) }()
					_, err = l.Run(t.Context(), Options{Out: dir, Resume: true})
				}
				require.ErrorContains(t, err, filepath.Base(name))
				require.ErrorIs(t, err, dataset.ErrDamaged)

				out := filepath.Join(t.TempDir(), "again")
				p, err = Parse(registry(guess), "job.yaml", []byte(job), nil)
				require.NoError(t, err)
				require.NoError(t, p.Reuse(dir, out))
				l, err := p.Open(t.Context())
				require.NoError(t, err)
				defer func() { require.NoError(t, l.Close()) }()
				got, err := l.Run(t.Context(), Options{Out: out})
				require.NoError(t, err)
				require.Equal(t, want.Verified.Digest, got.Verified.Digest)
				require.Zero(t, got.Replies.Asked)
			})
		}
	}
}

// A retry does not ask for the replies before the failure again, and costs the search nothing.
func TestRetryGoesOnWhereItStopped(t *testing.T) {
	slowtest.Mark(t)
	run := func(bad func(int64) bool) (Summary, int64) {
		var asked atomic.Int64
		r := registry(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			asked.Add(1)
			return clumsy(ctx, c)
		})
		config.Register(&r.Envs, "calculator", "", func(_ Deps, c calculator.Config) (env.Env, error) {
			e, err := calculator.New(c)
			return &flakyEnv{Env: e, bad: bad}, err
		})
		s := search.TreeGRPO{Trees: 2, Nodes: 3, Rounds: 1, Keep: 2}.Strategy()
		s.Budget = search.Cost{Turns: 20}
		config.Register(&r.Strategies, "group", "", func(Deps, groupConfig) (search.Strategy, error) { return s, nil })
		sum, err := opened(t, r, job, "run.retries=30").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
		require.NoError(t, err)
		return sum, asked.Load()
	}
	clean, want := run(func(int64) bool { return false })
	sum, asked := run(func(n int64) bool { return n%7 == 3 })
	require.Positive(t, sum.Retries)
	require.Equal(t, want, asked)
	require.Equal(t, clean.Verified.Digest, sum.Verified.Digest)
	require.Equal(t, clean.Turns, sum.Turns)
	require.Equal(t, clean.Tokens, sum.Tokens)
}

// fullDisk fails every operation from the given one on.
type fullDisk struct {
	left atomic.Int64
	err  error
}

func (d *fullDisk) op() error {
	if d.left.Add(-1) < 0 {
		return d.err
	}
	return nil
}

func (d *fullDisk) MkdirAll(dir string) error {
	return errors.Join(d.op(), os.MkdirAll(dir, 0o755))
}
func (d *fullDisk) SyncDir(string) error     { return d.op() }
func (d *fullDisk) Remove(path string) error { return os.Remove(path) }

func (d *fullDisk) Rename(from, to string) error {
	if err := d.op(); err != nil {
		return err
	}
	return os.Rename(from, to)
}

func (d *fullDisk) Create(path string) (dataset.File, error) {
	if err := d.op(); err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	f, err := os.Create(path)
	return &fullFile{f, d}, err
}

type fullFile struct {
	*os.File
	disk *fullDisk
}

func (f *fullFile) Write(b []byte) (int, error) {
	if err := f.disk.op(); err != nil {
		n, _ := f.File.Write(b[:len(b)/2])
		return n, err
	}
	return f.File.Write(b)
}

func (f *fullFile) Sync() error { return f.disk.op() }

// Whatever write fails first, the run ends with one line, and goes on when there
// is room again.
func TestFullDisk(t *testing.T) {
	slowtest.Mark(t)
	want, err := open(t, guess, job).Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "whole")})
	require.NoError(t, err)
	for name, broken := range map[string]error{"full": syscall.ENOSPC, "broken": syscall.EIO} {
		t.Run(name, func(t *testing.T) { everyWriteFails(t, broken, want) })
	}
}

func everyWriteFails(t *testing.T, broken error, want Summary) {
	for n := int64(0); ; n++ {
		dir := filepath.Join(t.TempDir(), "run")
		l := open(t, guess, job, "output.batch_rows=2")
		disk := &fullDisk{err: broken}
		disk.left.Store(n)
		l.store.disk = disk
		_, err := l.Run(t.Context(), Options{Out: dir})
		if err == nil {
			require.Greater(t, n, int64(20))
			return
		}
		require.ErrorIs(t, err, disk.err, "operation %d", n)
		require.NotContains(t, err.Error(), "\n", "operation %d", n)
		p, err := Parse(registry(guess), "job.yaml", []byte(job), nil)
		require.NoError(t, err)
		got, err := p.Resume(dir)
		require.NoError(t, err)
		if got == nil {
			sum, err := resumed(t, registry(guess), job, dir).Run(t.Context(), Options{Out: dir, Resume: true})
			require.NoError(t, err, "operation %d", n)
			got = &sum
		}
		require.Equal(t, want.Verified.Digest, got.Verified.Digest, "operation %d", n)
		require.Equal(t, want.Seconds.Rollouts, got.Seconds.Rollouts, "operation %d", n)
		got.Seconds = want.Seconds // the times differ between equal runs
		require.Equal(t, want.Tally, got.Tally, "operation %d", n)
	}
}

// The same is so for metrics.jsonl. It is not on the disk of TestFullDisk, because a resumed run appends to it.
func TestFullDiskForMetrics(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skip("this system has no file that is always full")
	}
	want, err := open(t, guess, job).Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "whole")})
	require.NoError(t, err)
	l, dir := open(t, guess, job), t.TempDir()
	r, err := l.begin(t.Context(), Options{Out: dir})
	require.NoError(t, err)
	require.NoError(t, r.files.Metrics.Close())
	r.files.Metrics = full
	_, err = r.play(t.Context())
	require.ErrorIs(t, err, syscall.ENOSPC)
	got, err := resumed(t, registry(guess), job, dir).Run(t.Context(), Options{Out: dir, Resume: true})
	require.NoError(t, err)
	require.Equal(t, want.Verified.Digest, got.Verified.Digest)
}

// The process can die after each file that is made at the start.
func TestResumeOfARunThatHadJustBegun(t *testing.T) {
	slowtest.Mark(t)
	want, err := open(t, guess, job).Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "whole")})
	require.NoError(t, err)
	for _, files := range []string{"", "LOCK", "LOCK run.json.tmp", "LOCK run.json", "LOCK run.json manifest.json.tmp", "LOCK run.json metrics.jsonl"} {
		dir := t.TempDir()
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		whole := filepath.Join(t.TempDir(), "begun")
		_, err := open(t, guess, job).Run(ctx, Options{Out: whole})
		require.NoError(t, err)
		for name := range strings.FieldsSeq(files) {
			b, err := os.ReadFile(filepath.Join(whole, strings.TrimSuffix(name, ".tmp")))
			require.NoError(t, err)
			if name != "run.json" {
				b = b[:len(b)*2/3] // the last write is cut
			}
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
		}
		got, err := resumed(t, registry(guess), job, dir).Run(t.Context(), Options{Out: dir, Resume: true})
		require.NoError(t, err, files)
		require.Equal(t, want.Verified.Digest, got.Verified.Digest, files)
	}
}

// Rows are readable soon after their group has ended, and not only at the end of the run.
func TestFilesOfARunningJobCanBeRead(t *testing.T) {
	slowtest.Mark(t)
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "run")
		slow := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			time.Sleep(time.Second)
			return guess(ctx, c)
		}
		behind := []int{}
		report := func(p rundir.Progress) {
			run, err := dataset.Read(dir)
			require.NoError(t, err)
			w, err := rundir.ReadCounts(run.Manifest.Counts)
			require.NoError(t, err)
			behind = append(behind, p.Finished-w.Finished)
		}
		sum, err := open(t, slow, job, "tasks.count=200", "run.concurrency=4").Run(t.Context(), Options{Out: dir, Report: report})
		require.NoError(t, err)
		require.GreaterOrEqual(t, sum.Elapsed, 300.0)
		for i, n := range behind {
			require.LessOrEqual(t, n, 4*(2+max(10, i/20)), "after %d seconds", i)
		}
		require.Less(t, sum.Verified.Shards, 100)
	})
}

// After a job gave up, the rollouts that failed last are played again.
func TestResumeAfterAServerWasDown(t *testing.T) {
	slowtest.Mark(t)
	want, err := open(t, guess, job, "tasks.count=50").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "whole")})
	require.NoError(t, err)
	dir := filepath.Join(t.TempDir(), "run")
	_, err = open(t, flaky(func(n int64) bool { return n >= 80 }, "unreachable"), job, "tasks.count=50").Run(t.Context(), Options{Out: dir})
	_, gaveUp := errors.AsType[*engine.GaveUpError](err)
	require.True(t, gaveUp, "got %v", err)
	got, err := resumed(t, registry(guess), job, dir, "tasks.count=50").Run(t.Context(), Options{Out: dir, Resume: true})
	require.NoError(t, err)
	require.Zero(t, got.Failed)
	require.Equal(t, want.Verified.Digest, got.Verified.Digest)
}

// A job that gave up does not play the rest of a large group: each rollout would wait for the server.
func TestGivingUpEndsALargeGroup(t *testing.T) {
	sum, err := open(t, flaky(func(int64) bool { return true }, "unreachable"), job, "tasks.count=1", "search.size=200", "run.concurrency=2").
		Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	_, gaveUp := errors.AsType[*engine.GaveUpError](err)
	require.True(t, gaveUp, "got %v", err)
	require.Less(t, sum.Failed, 30)
}

// The same is so for rewards, although the rollouts themselves still end well.
func TestResumeAfterARewardWasDown(t *testing.T) {
	rows := filepath.Join(t.TempDir(), "many.jsonl")
	var lines strings.Builder
	for i := range 30 {
		fmt.Fprintf(&lines, "{\"id\":%d,\"prompt\":\"x\"}\n", i)
	}
	require.NoError(t, os.WriteFile(rows, []byte(lines.String()), 0o600))
	set := []string{"tasks.path=" + rows, "run.concurrency=8"}
	good := withReward(answering, new(calls).length)
	text := questions(t, "tested")
	want, err := opened(t, good, text, set...).Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "whole")})
	require.NoError(t, err)

	var scored atomic.Int64
	score := func(ctx context.Context, samples []reward.Sample) []reward.Score {
		if scored.Add(1) <= 10 {
			return new(calls).length(ctx, samples)
		}
		down := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: reward.CauseUnreachable}
		return slices.Repeat([]reward.Score{{Failure: down}}, len(samples))
	}
	dir := filepath.Join(t.TempDir(), "run")
	_, err = opened(t, withReward(answering, score), text, set...).Run(t.Context(), Options{Out: dir})
	require.ErrorAs(t, err, new(*engine.BrokenError))
	require.False(t, engine.IsBroken(err), "a supervisor must start it again")
	got, err := resumed(t, good, text, dir, set...).Run(t.Context(), Options{Out: dir, Resume: true})
	require.NoError(t, err)
	require.Zero(t, got.RewardBroke)
	require.Equal(t, want.Verified.Digest, got.Verified.Digest)
}

// A rollout is played again without the model and without the value model.
func TestReplayNeedsNoValueModel(t *testing.T) {
	e := &envtest.Forked{}
	with := func(script scripted.Script, m ValueModel) *Registry {
		r := twoPasses(t, script, e, search.Cost{})
		config.Register(&r.Values, "stub", "", func(Deps, none) (ValueModel, error) { return m, nil })
		return r
	}
	values := func(_ context.Context, s []rollout.State) []*float64 { return make([]*float64, len(s)) }
	dir := filepath.Join(t.TempDir(), "run")
	_, err := opened(t, with(unending, ValueModel{Values: values}), treeJob(t)+"value: {kind: stub}\n", "tasks.count=1").Run(t.Context(), Options{Out: dir})
	require.NoError(t, err)

	down := ValueModel{
		Values: func(context.Context, []rollout.State) []*float64 { t.Error("asked for a value"); return nil },
		Try:    func(context.Context, rollout.State) error { return errors.New("no server answers") },
	}
	plan, err := PlanReplay(with(nil, down), dir)
	require.NoError(t, err)
	l, err := plan.Open(t.Context())
	require.NoError(t, err)
	row := samplesOf(t, dir)[0]
	end, err := l.Replay(t.Context(), row)
	require.NoError(t, err)
	require.Equal(t, row.StopReason, end.Reason())
	require.NoError(t, l.Close())
	allClosed(t, &e.Sessions)
}

// A reward that breaks for the last task is no reason to give up, also if the other tasks were
// finished before and have no reward.
func TestResumeCountsRolloutsToWhichNoRewardApplies(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	score := func(_ context.Context, samples []reward.Sample) []reward.Score {
		out := make([]reward.Score, len(samples))
		if samples[0].Task.ID == "c" {
			cancel() // the first life ends here
			out = slices.Repeat([]reward.Score{{Failure: &rollout.Failure{Class: rollout.FailureTask, Cause: reward.CauseRaised}}}, len(samples))
		}
		return out
	}
	r, text, dir := withReward(answering, score), questions(t, "{kind: tested, on_error: skip}"), filepath.Join(t.TempDir(), "run")
	sum, err := opened(t, r, text, "run.concurrency=1", "run.give_up_after=5").Run(ctx, Options{Out: dir})
	require.NoError(t, err)
	require.Equal(t, 2, sum.Groups)
	sum, err = resumed(t, r, text, dir, "run.concurrency=1", "run.give_up_after=5").Run(t.Context(), Options{Out: dir, Resume: true})
	require.NoError(t, err)
	require.Equal(t, 3, sum.Groups)
}

// A resumed run asks again for what its log has lost, and says so.
func TestLostRepliesAreReported(t *testing.T) {
	dir, s := filepath.Join(t.TempDir(), "run"), search.Group{Size: 4}.Strategy()
	_, err := life(t, s, dir, 10)
	require.NoError(t, err)
	log := filepath.Join(dir, rundir.RepliesName, "000000.log")
	info, err := os.Stat(log)
	require.NoError(t, err)
	require.NoError(t, os.Truncate(log, info.Size()-3))
	sum, err := life(t, s, dir, 1<<60)
	require.NoError(t, err)
	require.Contains(t, strings.Join(sum.Warnings, "\n"), "cannot be read; the replies in them are asked for again")
}

// begun starts a run in dir and stops it before its first task.
func begun(t *testing.T, l *Live, dir string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := l.Run(ctx, Options{Out: dir})
	require.NoError(t, err)
}

// The tasks decide whether a data set is the same, and not its path.
func TestResumeWithADataSetThatMoved(t *testing.T) {
	r, text, dir := withReward(answering, new(calls).length), questions(t, "tested"), filepath.Join(t.TempDir(), "run")
	begun(t, opened(t, r, text), dir)
	moved, other := filepath.Join(t.TempDir(), "moved.jsonl"), filepath.Join(t.TempDir(), "other.jsonl")
	require.NoError(t, os.WriteFile(moved, []byte("{\"id\":\"a\",\"prompt\":\"x\"}\n{\"id\":\"b\",\"prompt\":\"y\"}\n{\"id\":\"c\",\"prompt\":\"z\"}\n"), 0o600))
	require.NoError(t, os.WriteFile(other, []byte("{\"id\":\"a\",\"prompt\":\"x\"}\n"), 0o600))

	_, err := resumed(t, r, text, dir, "tasks.path="+other).Run(t.Context(), Options{Out: dir, Resume: true})
	require.ErrorContains(t, err, "other.jsonl are not those of the run: there are 1 instead of 3")
	require.NotContains(t, err.Error(), "\n")
	sum, err := resumed(t, r, text, dir, "tasks.path="+moved).Run(t.Context(), Options{Out: dir, Resume: true})
	require.NoError(t, err)
	require.Equal(t, 3, sum.Groups)

	p, err := Parse(r, "job.yaml", []byte(text), []string{"tasks.path=" + other})
	require.NoError(t, err)
	_, err = p.Resume(dir)
	require.ErrorContains(t, err, "there are 1 instead of 3", "also if the run is complete")
}

// A server can have other weights under the same name.
func TestResumeWithAnotherCheckpointIsRefused(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	l := open(t, guess, job)
	l.Model.Can.Description.Weights.Root = "step-1"
	begun(t, l, dir)
	l = resumed(t, registry(guess), job, dir)
	l.Model.Can.Description.Weights.Root = "step-2"
	_, err := l.Run(t.Context(), Options{Out: dir, Resume: true})
	require.ErrorContains(t, err, "the model is not that of the run: the server has loaded step-2 instead of step-1")
}

// lateEnv takes two seconds for a step.
type lateEnv struct{ env.Env }

func (e lateEnv) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	time.Sleep(2 * time.Second)
	return e.Env.Step(ctx, s, a)
}

// The columns with times are those of the requests when they were sent, and the counts in
// metrics.jsonl do not go back while rollouts are played again.
func TestTimesAndMetricsOfAResumedRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		text, dir := treeJob(t), filepath.Join(t.TempDir(), "run")
		play := func(ctx context.Context, takes time.Duration) Summary {
			e := lateEnv{&envtest.Forked{}}
			slow := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
				time.Sleep(takes)
				return noting(ctx, c)
			}
			sum, err := resumed(t, withEnv(slow, e), text, dir, "search={kind: group, size: 4}").Run(ctx, Options{Out: dir, Resume: true})
			require.NoError(t, err)
			return sum
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		require.True(t, play(ctx, time.Second).Stopped)
		sum := play(t.Context(), 5*time.Second)
		require.Positive(t, sum.Replies.Replayed)
		require.Positive(t, sum.Replies.Asked)

		var took time.Duration
		for _, n := range nodesOf(t, dir) {
			took += n.Generate
		}
		asked := time.Duration(sum.Replies.Asked)
		require.Equal(t, (time.Duration(sum.Turns)-asked)*time.Second+asked*5*time.Second, took)

		b, err := os.ReadFile(filepath.Join(dir, "metrics.jsonl"))
		require.NoError(t, err)
		var before rundir.Progress
		for line := range strings.Lines(string(b)) {
			var p rundir.Progress
			require.NoError(t, json.Unmarshal([]byte(line), &p))
			require.GreaterOrEqual(t, p.Elapsed, before.Elapsed)
			require.GreaterOrEqual(t, p.Turns, before.Turns)
			require.GreaterOrEqual(t, p.Tokens, before.Tokens)
			before = p
		}
		require.Equal(t, sum.Tally, before.Tally)
		require.Equal(t, sum.Replies, before.Replies)
	})
}
