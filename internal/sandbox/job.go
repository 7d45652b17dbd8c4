package sandbox

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
)

// Job is what the hosts of one job share. Its zero value is ready, and it is safe for concurrent use.
type Job struct {
	// Elsewhere says that this process owns a run whose workers make the sandboxes. Set it before the first use.
	Elsewhere bool
	leftOut   atomic.Bool

	mu sync.Mutex
	// private has paths of the job. said has the lines that were written.
	private, said []string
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
