package python

import (
	"context"
	"maps"
	"slices"
	"sync"

	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
)

// readability knows which tools and steps have returned values that the model can read. It serves all workers of a job.
//
// For an unreadable value, the model always reads the name of its type, so no observation depends on the order of calls.
// The order decides only whether the job stops; see [Host.CheckValues].
type readability struct {
	mu     sync.Mutex
	values map[string]string
}

// Values returns "" by the name of each tool or step that has returned a value which the model can read. For one that
// has returned only others, it returns the first complaint.
func (h *Host) Values() map[string]string {
	r := &h.job.readability
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.values)
}

// AddValues takes the news of a worker, or what [Host.Values] has returned before a run was resumed.
func (h *Host) AddValues(ctx context.Context, values map[string]string) {
	if len(values) == 0 {
		return
	}
	r := &h.job.readability
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.values == nil {
		r.values = map[string]string{}
	}
	for name, complaint := range values {
		if _, known := r.values[name]; !known || complaint == "" {
			r.values[name] = secret.Of(ctx).Scrub(complaint)
		}
	}
}

// CheckValues gives the warning value-unreadable for each tool, step or flag that has returned only unreadable values so
// far, and reports whether there is none. Call it when a group has ended. At the first such value it would be too
// early, because the model may have caused that one, as with `object()` in a tool that evaluates code.
func (h *Host) CheckValues() bool {
	complaints := h.Values()
	maps.DeleteFunc(complaints, func(_, complaint string) bool { return complaint == "" })
	for _, name := range slices.Sorted(maps.Keys(complaints)) {
		h.job.warnings.WarnAbout(notice.ValueUnreadable, name, complaints[name])
	}
	return len(complaints) == 0
}
