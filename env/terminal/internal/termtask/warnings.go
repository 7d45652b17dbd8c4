package termtask

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// maxWarnings bounds the warnings of each sort. A set can have thousands of tasks with the same fault.
const maxWarnings = 50

// warnings keeps texts for the user, each once. It is safe for concurrent use.
type warnings struct {
	mu    sync.Mutex
	texts []string
}

// add keeps a text. Past the bound, it keeps the text overflow in its place.
func (w *warnings) add(text, overflow string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.texts) >= maxWarnings && !slices.Contains(w.texts, text) {
		text = overflow
	}
	w.texts = appendNew(w.texts, text)
}

func (w *warnings) all() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.texts)
}

// Warn tells the user of something once, however often it is called.
func (r *Runner) Warn(texts ...string) {
	for _, text := range texts {
		r.general.add(text, "there are more warnings about the tasks")
	}
}

// leaveOut names a task that is not played.
func (r *Runner) leaveOut(t *Task, why error) {
	cause := strings.Join(strings.Fields(why.Error()), " ") // it ends with lines of the verifier
	r.leftOut.add(fmt.Sprintf("task %q is left out: %s", t.id, cause), "more tasks are left out; `focus tasks --check` names them")
}

// Warnings returns all that the user should know of the tasks so far.
func (r *Runner) Warnings() []string { return append(r.general.all(), r.leftOut.all()...) }
