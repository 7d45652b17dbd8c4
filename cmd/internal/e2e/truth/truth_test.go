package truth

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

// parallelTrainings trainings run side by side, because they mostly wait.
const parallelTrainings = 8

func TestTrainings(t *testing.T) {
	slowtest.NeedPython(t)
	t.Parallel()
	var all errgroup.Group
	all.SetLimit(parallelTrainings)
	for _, seed := range parseSeeds(t, cmp.Or(os.Getenv("FOCUS_SEEDS"), quickSeeds)) {
		all.Go(func() error {
			t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { play(t, seed) })
			return nil
		})
	}
	require.NoError(t, all.Wait())
}

// training is one run of the script, with its servers and programs.
type training struct {
	setting
	t   *testing.T
	ctx context.Context
	dir string
	// rng is used only by the trainer's goroutine.
	rng *rand.Rand

	sampleLog *sampleLog
	replicas  []*replica
	// stable is the replica that no fault hits, so that the training can always go on.
	stable *replica
	faults atomic.Int64 // of replicas, so far
	steps  uint64       // of the trainer, with those that were rolled back

	// onHost has the words that run a program on a short host, and all has each program that was started.
	onHost []string
	all    []*program

	job    *program
	url    string
	kills  int
	killed atomic.Pointer[program]
	// started has all workers of the job, and workers those that are not about to leave.
	workers, started []*program
}

func play(t *testing.T, seed uint64) {
	ctx, cancel := context.WithCancel(slowtest.Context(t))
	defer cancel()
	tr := &training{t: t, ctx: ctx, dir: t.TempDir(), sampleLog: &sampleLog{weights: map[sample][]string{}}}
	tr.setting, tr.rng = settingOf(seed)
	if sandboxtest.Forbidden() != nil {
		tr.Terminal = false
	}
	if tr.Host.Lacks != "" {
		needShortHosts(t)
	}
	t.Logf("FOCUS_SEEDS=%d: %+v", seed, tr.setting)
	first := filepath.Join(tr.dir, "weights-0")
	writeModel(t, first, 0, tr.Step)
	for range tr.Replicas {
		tr.replicas = append(tr.replicas, newReplica(t, first, tr.sampleLog))
	}
	tr.stable = oneOf(tr.rng, tr.replicas...)
	boxes := sandboxDir(t)
	tr.onHost = tr.Host.limit(t, boxes)
	tasks := tr.write(t, tr.dir, boxes, seed, tr.replicas)
	run := tr.train
	if tr.Batch {
		run = tr.runBatch
	}
	require.ElementsMatch(t, tasks, run(), "each task must come once")
	wasShort := slices.ContainsFunc(tr.all, func(p *program) bool { return strings.Contains(p.text(), fewerAtOnce) })
	require.Equal(t, tr.onHost != nil, wasShort, "whether the job has met a shortage")
}

// check examines a batch that was sampled for the last of these weights.
func (tr *training) check(rows []row, weights []string) {
	allowed := map[string]string{}
	for version := max(0, len(weights)-1-tr.Staleness); version < len(weights); version++ {
		allowed[strconv.Itoa(version)] = weights[version]
	}
	checkVersions(tr.t, rows, tr.sampleLog, allowed)
	tr.checkHistories(rows)
	require.Len(tr.t, tasksOf(rows), groupsOfBatch)
	sources := map[byte]bool{}
	for _, task := range tasksOf(rows) {
		sources[task[len("Task ")]] = true
	}
	require.Len(tr.t, sources, len(tr.Sources), "each source has its share of a batch")
}

func (tr *training) checkHistories(rows []row) {
	tr.checkStarts(rows)
	if tr.onHost != nil {
		checkNoShortage(tr.t, rows)
	}
	compared, failed := tr.checkRewards(tr.t, rows)
	tr.checkRewinds(rows)
	require.GreaterOrEqual(tr.t, compared, len(tasksOf(rows)), "a group has no reward")
	if tr.allBranch() {
		require.Empty(tr.t, failed, "no fault of the script may cost a rollout")
	}
}
