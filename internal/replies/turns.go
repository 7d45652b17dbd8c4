package replies

import (
	"context"
	"encoding/json"
	"errors"

	"focus/rollout"
)

// kindTurn is what a sandbox answered to one command.
const kindTurn kind = 24

// ErrStale says that a branch cannot go on, because the files of its logged start are lost. The entries that
// led there are dropped, and the whole task must be played again.
var ErrStale = errors.New("the files of a logged branch point are lost")

// Turns is the log of one branch for an environment that saves its files, so that a rollout can go on in the
// middle. Outside a run it is nil, and its methods then do nothing.
type Turns struct {
	context.Context
	log    *Log
	task   rollout.TaskID
	branch string
}

// TurnKey names an entry of a task.
type TurnKey uint64

type turnsKey struct{}

// Turns returns a context with the [Turns] of a branch.
func (l *Log) Turns(ctx context.Context, task rollout.TaskID, branch string) context.Context {
	return &Turns{ctx, l, task, branch}
}

// Value implements [context.Context].
func (t *Turns) Value(k any) any {
	if k == (turnsKey{}) {
		return t
	}
	return t.Context.Value(k)
}

// TurnsOf returns the [Turns] of a context, or nil.
func TurnsOf(ctx context.Context) *Turns {
	t, _ := ctx.Value(turnsKey{}).(*Turns)
	return t
}

// Branch returns the name of the branch.
func (t *Turns) Branch() string {
	if t == nil {
		return ""
	}
	return t.branch
}

// Key names the answer to a question in this branch. after must name the very files that were asked, and
// not only the actions that led to them.
func (t *Turns) Key(after string, question ...string) TurnKey {
	asked, _ := json.Marshal(append([]string{t.Branch(), after}, question...)) // texts can always be written
	return TurnKey(short(append([]byte{'t'}, asked...)))
}

func (t *Turns) name(k TurnKey) name { return name{taskHash(string(t.task)), uint64(k)} }

// Get reads an answer, and reports whether the log has one.
func (t *Turns) Get(k TurnKey, answer any) bool {
	if t == nil {
		return false
	}
	_, payload, ok := t.log.get(t.name(k), kindTurn)
	return ok && json.Unmarshal(payload, answer) == nil
}

// Put writes an answer to the file at once, so that the caller can delete the files from before it.
func (t *Turns) Put(k TurnKey, answer any) {
	payload, err := json.Marshal(answer)
	if t == nil || err != nil {
		return // the log is a cache
	}
	t.log.add(kindTurn, t.name(k), payload)
	t.log.mu.Lock()
	defer t.log.mu.Unlock()
	t.log.flush()
}

// Drop removes an answer of any branch of the task.
func (t *Turns) Drop(k TurnKey) {
	if t != nil {
		t.log.drop(t.name(k))
	}
}

// AtEnd calls f when the task is finished or forgotten, unless the run is being stopped then. f must not wait,
// and must not use the log.
func (t *Turns) AtEnd(f func()) {
	t.log.mu.Lock()
	defer t.log.mu.Unlock()
	if t.log.ends == nil {
		t.log.ends = map[rollout.TaskID][]func(){}
	}
	t.log.ends[t.task] = append(t.log.ends[t.task], func() {
		if t.Err() == nil {
			f()
		}
	})
}

// end calls the functions of [Turns.AtEnd].
func (l *Log) end(task rollout.TaskID) {
	l.mu.Lock()
	all := l.ends[task]
	delete(l.ends, task)
	l.mu.Unlock()
	for _, f := range all {
		f()
	}
}
