package replies

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var header = Header{Weights: "w1", Model: "m", Window: 100, LogprobMode: "raw", Tokenizer: "a", Template: "b"}

func open(t testing.TB, dir string, others ...string) *Log {
	t.Helper()
	l, err := Open(dir, header, others...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// echoes returns a policy whose reply names the seed of the request.
func echoes() *scripted.Policy {
	return scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		return append(scripted.Encode("seed "+strconv.FormatInt(c.Sampling.Seed, 10)), scripted.IMEnd), nil
	})
}

// ask sends the request with a seed, for a task.
func ask(t testing.TB, s source, task string, seed int64) rollout.Completion {
	t.Helper()
	ctx := policy.WithOrigin(t.Context(), policy.Origin{Session: task})
	c, err := s.Generate(ctx, policy.Prompt{Tokens: rollout.NewTokens(1, 2, 3)}, rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: 32, Seed: seed})
	require.NoError(t, err)
	return c
}

func TestALaterLifeAsksNothingAgain(t *testing.T) {
	dir := t.TempDir()
	first := open(t, dir)
	want := ask(t, first.source(echoes()), "a", 7)
	require.Equal(t, Counts{Asked: 1}, first.Counts())
	require.Equal(t, want, ask(t, first.source(echoes()), "a", 7), "a retry in the same life")
	require.NoError(t, first.Close())

	second := open(t, dir)
	require.Equal(t, want, ask(t, second.source(echoes()), "a", 7))
	require.Equal(t, Counts{Replayed: 1}, second.Counts())
	ask(t, second.source(echoes()), "a", 8)
	require.NoError(t, second.Close())

	third := open(t, dir)
	for seed := int64(7); seed < 10; seed++ {
		ask(t, third.source(echoes()), "a", seed)
	}
	require.Equal(t, Counts{Replayed: 2, Asked: 1}, third.Counts())
	require.Empty(t, third.Lost())
	require.Empty(t, third.Differences())
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, files, 3, "each life has its own file")
}

// The rows of a finished task can be on the disk when the process is killed, and --reuse needs their
// replies.
func TestAKillLosesNoReplyOfAFinishedTask(t *testing.T) {
	dir := t.TempDir()
	killed := open(t, dir)
	ask(t, killed.source(echoes()), "a", 1)
	killed.Finish("a")
	l := open(t, dir)
	ask(t, l.source(echoes()), "a", 1)
	require.Equal(t, Counts{Replayed: 1}, l.Counts())
}

func TestUnusedRepliesAreCounted(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir)
	for _, task := range []string{"a", "b", "c"} {
		ask(t, l.source(echoes()), task, 1)
		ask(t, l.source(echoes()), task, 2)
	}
	l.Finish("a")
	require.Zero(t, l.Counts().Unused, "they are from this life")
	require.NoError(t, l.Close())

	l = open(t, dir)
	l.Forget("b") // its tree is in the shards
	ask(t, l.source(echoes()), "a", 1)
	l.Finish("a")
	l.Finish("b")
	require.Equal(t, Counts{Replayed: 1, Unused: 1}, l.Counts())
	ask(t, l.source(echoes()), "a", 1)
	require.EqualValues(t, 1, l.Counts().Asked, "a finished task is forgotten")
}

func TestRepliesOfAnotherRunAreCopied(t *testing.T) {
	old, dir := filepath.Join(t.TempDir(), "lr[0.1]"), t.TempDir()
	l := open(t, old)
	want := ask(t, l.source(echoes()), "a", 1)
	ask(t, l.source(echoes()), "a", 2)
	require.NoError(t, l.Close())
	h, err := HeaderIn(old)
	require.NoError(t, err)
	require.Equal(t, header, h)

	l = open(t, dir, old)
	require.Equal(t, want, ask(t, l.source(echoes()), "a", 1))
	require.Equal(t, Counts{Replayed: 1, Reused: 1}, l.Counts())
	require.NoError(t, l.Close())

	l = open(t, dir)
	require.Equal(t, want, ask(t, l.source(echoes()), "a", 1))
	ask(t, l.source(echoes()), "a", 2)
	require.Equal(t, Counts{Replayed: 1, Asked: 1}, l.Counts(), "only what was used is copied")
}

func TestAnotherPolicyIsReported(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir)
	ask(t, l.source(echoes()), "a", 1)
	require.NoError(t, l.Close())
	now := header
	now.Weights, now.Window = "w2", 200
	l, err := Open(dir, now)
	require.NoError(t, err)
	defer l.Close()
	require.Equal(t, []Difference{{"weights", "w1", "w2"}, {"window", "100", "200"}}, l.Differences())
}

func TestEntriesReachTheFileInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		l := open(t, dir)
		defer l.Close()
		ask(t, l.source(echoes()), "a", 1)
		time.Sleep(flushEvery)
		synctest.Wait()
		// The process dies here: nobody closes the log.
		again := open(t, dir)
		defer again.Close()
		ask(t, again.source(echoes()), "a", 1)
		require.Equal(t, Counts{Replayed: 1}, again.Counts())
	})
}

// fullDisk writes some bytes and then fails.
type fullDisk struct {
	io.WriteCloser
	left int
}

func (d *fullDisk) Write(b []byte) (int, error) {
	if len(b) <= d.left {
		d.left -= len(b)
		return d.WriteCloser.Write(b)
	}
	n, err := d.WriteCloser.Write(b[:d.left])
	d.left = 0
	return n, errors.Join(err, syscall.ENOSPC)
}

func TestAFullDiskIsReportedOnce(t *testing.T) {
	for _, room := range []int{0, 10, 300, 500} {
		t.Run(strconv.Itoa(room), func(t *testing.T) {
			dir := t.TempDir()
			l := open(t, dir)
			l.Create = func(path string) (io.WriteCloser, error) {
				f, err := os.Create(path)
				return &fullDisk{f, room}, err
			}
			src := l.source(echoes())
			for seed := range int64(8) {
				ask(t, src, "a", seed)
				ask(t, src, "a", seed) // reads it from the file
			}
			<-l.Failed()
			require.ErrorIs(t, l.Err(), syscall.ENOSPC)
			require.ErrorContains(t, l.Err(), "write the log of replies: ")
			require.EqualError(t, l.Close(), l.Err().Error())

			again := open(t, dir)
			for seed := range int64(8) {
				require.Equal(t, scripted.Encode(strconv.FormatInt(seed, 10))[0], ask(t, again.source(echoes()), "a", seed).Tokens[5])
			}
		})
	}
}

func TestConcurrentUse(t *testing.T) {
	dir := t.TempDir()
	for life := range 2 {
		l := open(t, dir)
		var wg sync.WaitGroup
		for worker := range 8 {
			wg.Go(func() {
				src, task := l.source(echoes()), strconv.Itoa(worker%4)
				for seed := range int64(100) {
					want := append(scripted.Encode("seed "+strconv.FormatInt(seed, 10)), scripted.IMEnd)
					if c := ask(t, src, task, seed); !rollout.NewTokens(c.Tokens...).Equal(rollout.NewTokens(want...)) {
						t.Errorf("seed %d got %v", seed, c.Tokens)
					}
				}
				l.Counts()
			})
		}
		wg.Wait()
		if life == 1 {
			require.Equal(t, Counts{Replayed: 800}, l.Counts())
		}
		for task := range 4 {
			l.Finish(rollout.TaskID(strconv.Itoa(task)))
		}
		require.Empty(t, l.index)
		require.NoError(t, l.Close())
	}
}
