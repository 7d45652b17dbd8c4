package wiring

import (
	"fmt"
	"path/filepath"

	"focus/internal/batch/rundir"
	"focus/internal/resume/replies"
)

// HeaderToReuse describes the policy that has written the replies of the run in dir. It refuses a run that is still
// being written, and one without a log of replies.
func HeaderToReuse(dir string) (replies.Header, error) {
	if rundir.Running(dir) {
		return replies.Header{}, fmt.Errorf("reuse %s: the run is not finished: wait for its end, or stop it", dir)
	}
	header, err := replies.HeaderIn(filepath.Join(dir, rundir.RepliesName))
	if err != nil {
		return header, fmt.Errorf("reuse %s: the run has no replies to use: %w", dir, err)
	}
	return header, nil
}
