package python

import "slices"

// Inputs returns the absolute paths of the data files that the user's code has read so far, sorted. It lacks files that
// only a child process or a library in C has opened, and it is empty in the job of a trainer.
func (h *Host) Inputs() []string {
	h.job.mu.Lock()
	defer h.job.mu.Unlock()
	return slices.Compact(slices.Sorted(slices.Values(h.job.inputs)))
}

func (h *Host) noteInputs(paths []string) {
	if len(paths) == 0 {
		return
	}
	h.job.mu.Lock()
	defer h.job.mu.Unlock()
	h.job.inputs = append(h.job.inputs, paths...)
}
