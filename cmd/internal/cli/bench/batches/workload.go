package batches

import (
	"fmt"
	"math"
	"strings"

	"focus/cmd/internal/cli/bench/harness"
)

// These are also in the job files.
const (
	group     = 8
	segment   = 1000
	foldAbove = 8192
)

const (
	// cacheTokens is the KV cache of each GPU at scale 1, and minCacheTokens that at the smallest scale.
	cacheTokens, minCacheTokens = 350_000, 65_536
	// The lengths of replies, as fake-server takes them.
	shortReplies, longReplies = "lognormal:120,0.3,0.5", "lognormal:3000,0.7,0.35"
)

// workload is a job file of bench/jobs with its size.
type workload struct {
	name               string
	tasks, gpus, cache int
	replies            string
	// play is the loop's way to play a task, with roots calls at the same time.
	play  func(*conversation) error
	roots int
}

func workloads() []workload {
	return []workload{
		{"agent", 32, 2, cacheTokens, shortReplies, func(t *conversation) error { return t.converse(math.MaxInt) }, group},
		{"reasoning", 128, 4, cacheTokens, longReplies, func(t *conversation) error { return t.branch(0, 24_000) }, group},
		{"tree", 256, 4, cacheTokens, longReplies, func(t *conversation) error { return t.branch(2, 24_000) }, 2},
		{"folds", 32, 2, cacheTokens, shortReplies, func(t *conversation) error { return t.converse(foldAbove) }, group},
	}
}

func (w workload) part() string { return "gpu-" + w.name }

// conversations returns how many the loop starts. In the tree job, each of them then branches.
func (w workload) conversations() int { return w.tasks * w.roots }

// Parts returns the names of all jobs, as --only takes them.
func Parts() (names []string) {
	for _, w := range workloads() {
		names = append(names, w.part())
	}
	return names
}

// scaled returns a job with more or fewer tasks. Its cache changes with them, so that it stays as scarce.
func (w workload) scaled(factor float64) workload {
	w.tasks = harness.Scaled(w.tasks, factor)
	w.cache = max(minCacheTokens, int(float64(w.cache)*factor))
	return w
}

func question(task int) string {
	return fmt.Sprintf("Task %d. %s", task, strings.Repeat("Count the crates. ", 40))
}

func turnsOf(task int) int { return 20 + task*13%21 }

// taskRow returns a row of the task file. slow_game.py reads its turns and its speed.
func taskRow(task int, speed float64) string {
	return fmt.Sprintf(`{"question": %q, "answer": 0, "turns": %d, "speed": %g}`, question(task), turnsOf(task), speed)
}
