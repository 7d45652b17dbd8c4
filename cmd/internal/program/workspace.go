package program

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"focus/cmd/internal/program/gateway"
	"focus/internal/batch/tally"
	"focus/internal/sandbox"
	"focus/rollout"
)

// These say how long a process that the model has started may take to end before the files are compared. The wait is
// short in a parent, where it slows each turn. It is long in a branch, which is dropped if the process does not end.
const (
	parentGrace = 50 * time.Millisecond
	branchGrace = 2 * time.Second
)

// fileRecord describes the files of a sandbox before one reply. Reply is the id of that reply.
type fileRecord struct {
	Reply string
	// Files has the hashes of the files that have changed since the record before. Time is how long the program has run
	// so far, without its waits for the model.
	Files map[string]string
	Time  time.Duration
}

// workspace has the files and the time of a rollout that branches. It implements [gateway.Workspace].
type workspace struct {
	// box is nil outside a sandbox, where no files or processes are compared.
	box *sandbox.Box
	// from is the branch point at which the rollout starts. It is nil at the root.
	from *branchPoint
	// spent returns the program's own time in this sandbox. It is set when started is closed.
	spent   func() time.Duration
	started chan struct{}
	// reached is closed at the branch point. From then on, the time of the rollout is spent() plus shift, so the
	// parent's time counts in place of the replay's.
	reached chan struct{}
	shift   time.Duration

	mu sync.Mutex
	// ownProcesses has the processes of the program, which lived before the model had acted.
	ownProcesses []string
	notes        []fileRecord
	// busy counts the replies before which a process of the model was still running. untracked says that the files
	// cannot be compared any more, because the sandbox has ended or too many files have changed.
	busy      int
	untracked bool
}

// newWorkspace returns the workspace of a rollout. attempt is nil on the host.
func newWorkspace(attempt *sandbox.TaskAttempt, from *branchPoint) *workspace {
	w := &workspace{from: from, started: make(chan struct{}), reached: make(chan struct{})}
	if attempt != nil {
		w.box = attempt.Box
	}
	if from == nil {
		close(w.reached)
	}
	return w
}

// Begin implements [gateway.Workspace].
func (w *workspace) Begin(ctx context.Context) (err error) {
	select {
	case <-w.started:
	case <-ctx.Done():
		return ctx.Err()
	}
	if w.box == nil {
		return nil
	}
	w.ownProcesses, err = w.box.Live(ctx)
	if errors.Is(err, sandbox.ErrEnded) {
		return nil // the end of the program says so
	}
	return err
}

// changedFiles returns the hashes of the files that have changed since its last call. idle is false if a process of the
// model still runs after the time grace.
func (w *workspace) changedFiles(ctx context.Context, grace time.Duration) (files map[string]string, idle bool, err error) {
	if w.box == nil {
		return nil, true, nil
	}
	for wait := 2 * time.Millisecond; ; wait *= 2 {
		live, err := w.box.Live(ctx)
		if err != nil {
			return nil, false, err
		}
		if !slices.ContainsFunc(live, func(id string) bool { return !slices.Contains(w.ownProcesses, id) }) {
			files, err = w.box.Sums()
			return files, err == nil, err
		}
		if 2*wait > grace {
			return nil, false, nil
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, false, ctx.Err()
		}
	}
}

// causedByModel reports whether the commands of the model have caused an error.
func causedByModel(err error) bool {
	return errors.Is(err, sandbox.ErrEnded) || errors.Is(err, sandbox.ErrTooMany)
}

// Note implements [gateway.Workspace].
func (w *workspace) Note(ctx context.Context, reply string) (bool, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.untracked {
		return false, nil
	}
	files, idle, err := w.changedFiles(ctx, parentGrace)
	// The model has ended the sandbox, or changed too many files to list. The rollout goes on and is scored,
	// but has no further branch points.
	w.untracked = causedByModel(err)
	if w.untracked {
		return false, nil
	}
	// A server that the model has started has a state in its memory, which no hash of files would show.
	if idle {
		w.notes = append(w.notes, fileRecord{reply, files, w.spent() + w.shift})
	} else {
		w.busy++
	}
	return idle, err
}

// Check implements [gateway.Workspace].
func (w *workspace) Check(ctx context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	files, idle, err := w.changedFiles(ctx, branchGrace)
	switch {
	case causedByModel(err):
		return &gateway.Mismatch{Reason: "files", Detail: err.Error()}
	case err != nil:
		return err
	case !idle:
		return &gateway.Mismatch{Reason: "process", Detail: "a process lives at the branch point, and none did in the parent"}
	}
	want, spent := w.from.parentState()
	if paths := differingPaths(want, files, w.from.turns); len(paths) > 0 {
		return &gateway.Mismatch{Reason: "files", Detail: fmt.Sprintf("these paths differ from the parent's: %.300q, of %d in all", paths[:min(len(paths), 3)], len(paths))}
	}
	w.notes = append(w.notes, fileRecord{Files: files})
	w.reachBranchPoint(spent, w.spent())
	return nil
}

// reachBranchPoint makes the parent's time up to the branch point count in place of the time that the replay has taken.
func (w *workspace) reachBranchPoint(parent, replay time.Duration) {
	w.shift = parent - replay
	close(w.reached)
}

// addCounts adds to the counts of a finished rollout whether it has reproduced a parent, and how many turns were no
// branch points because a process was running.
func (w *workspace) addCounts(counts map[string]int) {
	if w.from != nil {
		tally.CountReproduced.Set(counts, 1)
	}
	if w.busy > 0 {
		tally.CountBusy.Set(counts, w.busy)
	}
}

// differingPaths returns the paths whose hashes differ between two sandboxes. It leaves out the program's own files:
// the files in its home that no replayed reply names.
func differingPaths(a, b map[string]string, turns []*rollout.Turn) (paths []string) {
	all := maps.Clone(a)
	maps.Copy(all, b)
	var replies strings.Builder
	for _, t := range turns[:len(turns)-1] {
		if t.Fold != nil {
			continue // the program never gets the notes of a context manager
		}
		reply := t.Conversation.Messages.At(t.Conversation.Messages.Len() - 1)
		replies.WriteString(reply.Content + "\n")
		for _, call := range reply.ToolCalls {
			replies.WriteString(string(call.Arguments) + "\n")
		}
	}
	for name := range all {
		// Programs keep logs with times and random ids in their home. These may differ, unless the model has
		// used the file, as with `date > ~/now`.
		inHome := strings.HasPrefix(name, sandboxHome+"/")
		if a[name] != b[name] && (!inHome || mentions(replies.String(), path.Base(name))) {
			paths = append(paths, name)
		}
	}
	slices.Sort(paths)
	return paths
}

// mentions reports whether a text has the name of a file, and not only as a part of a longer one.
func mentions(text, file string) bool {
	if !strings.Contains(text, file) {
		return false
	}
	word, err := regexp.Compile(`(^|[^\w.-]|\\[nt])` + regexp.QuoteMeta(file) + `($|[^\w.-])`)
	return err != nil || word.MatchString(text)
}

// timeLeft returns the time that remains of a limit after the program has spent some. The replay of a branch may take
// twice the limit, and does not count afterwards. The channel is closed when the replay ends, and is nil outside a
// replay.
func (w *workspace) timeLeft(limit, spent time.Duration) (time.Duration, <-chan struct{}) {
	if w == nil {
		return limit - spent, nil
	}
	select {
	case <-w.reached:
		return limit - spent - w.shift, nil
	default:
		return 2*limit - spent, w.reached
	}
}
