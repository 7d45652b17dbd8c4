package sandbox

import (
	"context"
	"time"

	"focus/internal/client/downloads"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// TaskOpener opens the sandboxes of tasks. It is what an agent program needs of `env: terminal`. That environment
// is public and sandboxes are not, so it hands this out as its ability Terminal.
type TaskOpener struct {
	// Env is the environment that has made the opener. Another environment that has it as its ability is a wrapper.
	Env any
	// Open starts a sandbox of a task and runs its setup. log is the log of the expansion, and nil outside a run.
	// gitDates are the times at which the setup of the parent's attempt has called git, and nil at the root. mounts has
	// more paths of the host that the sandbox can read.
	Open func(ctx context.Context, task rollout.Task, log *replies.Answers, gitDates []int64, mounts ...string) (*TaskAttempt, error)
	// Scored reports whether a task has tests.
	Scored func(task rollout.Task) bool
	// TempDir makes a folder that Open can mount. It is removed with the sandboxes.
	TempDir func() (string, error)
	// Downloads returns what the sandboxes have asked for so far.
	Downloads func() downloads.Counts
}

// TaskAttempt is one try at a task. It is for one goroutine.
type TaskAttempt struct {
	// Box runs commands in the folder of the task, with its user and variables. The caller closes it.
	Box *Box
	// GitDates says when the setup has called git, if the job branches.
	GitDates []int64
	// AgentTime is the time limit of the whole attempt, or 0.
	AgentTime time.Duration
	// Diffs returns how the files have changed since the setup, without those in the program's home. Call it before Verify.
	Diffs func(home string) []rollout.FileDiff
	// Verify lets the tests score the attempt, which uses the sandbox up. An error is never a score.
	Verify func(ctx context.Context) (*rollout.Transition, error)
}
