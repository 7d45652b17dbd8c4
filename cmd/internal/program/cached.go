package program

import (
	"fmt"
	"sync"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// noRequestAdvice is the advice in the error of a program that has exited normally without sending a request.
const noRequestAdvice = "it must call the API at OPENAI_BASE_URL or ANTHROPIC_BASE_URL. If it has a cache of replies, switch that off, " +
	"because it answers the later rollouts of a task; in DSPy, write dspy.LM(..., cache=False)"

// cacheWatch detects a program that answers from its own cache of replies, and so sends no request in later rollouts of
// a task. The zero value has seen no rollout.
type cacheWatch struct {
	mu sync.Mutex
	// asked has the tasks for which the program has sent a request. silent has the rollouts of those tasks that have
	// ended normally without a request.
	asked  map[string]bool
	silent map[string]bool
}

func taskNameOf(t rollout.Task) string { return t.Source + "\x00" + string(t.ID) }

// noteRequest notes that the program needs the model for a task.
func (w *cacheWatch) noteRequest(t rollout.Task) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.asked == nil {
		w.asked = map[string]bool{}
		w.silent = map[string]bool{}
	}
	w.asked[taskNameOf(t)] = true
}

// assignBlame decides what follows from the error of a rollout that has ended normally without a request. If another
// rollout of the task has sent a request, the program caches its replies. Each group would then have a single rollout,
// and teach nothing. So the rollout is tried again, and the job stops if it ends in the same way.
func (w *cacheWatch) assignBlame(t *execution, err error, job *Job) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	job.warn(notice.ProgramCache, fmt.Sprintf("task %s: %v", t.task.ID, err))
	if !w.asked[taskNameOf(t.task)] || blame.Of(err) == blame.Job {
		return err
	}
	name := fmt.Sprint(t.task.Key(), " ", t.seed)
	if w.silent[name] {
		return blame.Mark(blame.Job, err)
	}
	w.silent[name] = true
	return blame.Mark(blame.Outage, err) // without retries, the group is not written
}
