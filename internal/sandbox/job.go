package sandbox

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
)

// Job is what the hosts of one job share. It travels in the context of [New], because the kinds that make hosts
// get only a [Config] from the job. Its zero value is ready, and it is safe for concurrent use.
type Job struct {
	mu sync.Mutex
	// private has paths of the job. said has the lines that were written.
	private, said []string
}

type jobKey struct{}

// With returns a context for the hosts of the job.
func (j *Job) With(ctx context.Context) context.Context { return context.WithValue(ctx, jobKey{}, j) }

// jobOf returns the job of a context, or a new one.
func jobOf(ctx context.Context) *Job {
	if j, ok := ctx.Value(jobKey{}).(*Job); ok {
		return j
	}
	return &Job{}
}

// Hide keeps later sandboxes under Landlock from these paths, also if they lie in a folder that sandboxes can read,
// such as site-packages. A path can be a pattern of [path/filepath.Glob], and need not exist yet.
func (j *Job) Hide(paths ...string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, path := range paths {
		if path != "" && !slices.Contains(j.private, path) {
			j.private = append(j.private, path)
		}
	}
}

func (j *Job) hidden() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.private)
}

// sayOnce writes a line, unless another host of the job has. to can be nil.
func (j *Job) sayOnce(to io.Writer, line string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if to != nil && !slices.Contains(j.said, line) {
		j.said = append(j.said, line)
		_, _ = fmt.Fprintln(to, line) // a job needs no reader
	}
}
