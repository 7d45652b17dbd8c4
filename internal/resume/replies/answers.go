package replies

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"sync"

	"focus/rollout"
)

// kindAnswer is what a sandbox or a judge answered to one question.
const kindAnswer kind = 24

// kindDecision is what a user's method has decided, or what another model has replied to it.
const kindDecision kind = 25

// ErrStale says that a branch cannot go on, because the files of its logged start are lost. The entries that
// led there are dropped, and the whole task must be played again.
var ErrStale = errors.New("the files of a logged branch point are lost")

// Answers is the log of what the world has answered in one branch of a task: an environment, a sandbox, an agent
// program or a judge. Each entry but a decision is in the file when [Answers.Put] returns.
//
// A nil *Answers stands for a rollout outside a run. It has no entry, and keeps none.
type Answers struct {
	// Doubt returns an error once the answers of the world do not count any more; see [Answers.Check]. It can be nil.
	Doubt func() error

	log    *Log
	task   rollout.TaskID
	branch string
	// stopped returns an error once the run is being stopped.
	stopped func() error
	// steps is nil unless [Answers.RecordSteps] was called.
	steps *Steps
}

// Key names an entry of a task.
type Key struct {
	kind    kind
	request uint64
	// isDecision tells the two uses of kindDecision apart.
	isDecision bool
}

// Answers returns the log of a branch. ctx ends when the run is stopped.
func (l *Log) Answers(ctx context.Context, task rollout.TaskID, branch string) *Answers {
	return &Answers{log: l, task: task, branch: branch, stopped: ctx.Err}
}

// Branch returns the name of the branch.
func (a *Answers) Branch() string {
	if a == nil {
		return ""
	}
	return a.branch
}

// QuestionKey names the answer to one question in this branch. after must name the very state that was asked,
// and not only the actions that led to it: `echo $RANDOM >f` leaves other files each time.
func (a *Answers) QuestionKey(after string, question ...string) Key {
	asked, _ := json.Marshal(append([]string{a.Branch(), after}, question...)) // texts can always be written
	return Key{kind: kindAnswer, request: short(append([]byte{'t'}, asked...))}
}

// DecisionKey names what a user's method has decided in this branch. code must name the method with its version, and
// given all that it was given. The entry serves only its own run, because a method can read data that focus does not see.
func (a *Answers) DecisionKey(code string, given ...string) Key {
	k := a.OtherModelKey(code, given...)
	k.isDecision = true
	return k
}

// OtherModelKey names the reply of another model to a method. A run that reuses this one takes the entry too.
func (a *Answers) OtherModelKey(model string, request ...string) Key {
	asked, _ := json.Marshal(append([]string{a.Branch(), model}, request...)) // texts can always be written
	return Key{kind: kindDecision, request: short(append([]byte{'d'}, asked...))}
}

// RolloutKey names the whole rollout of this branch, for a player that cannot go on in the middle of one.
func (a *Answers) RolloutKey() Key {
	return Key{kind: kindSteps, request: ^stepsKey(a.Branch()).request}
}

// stepsKey names the [Steps] of a branch.
func stepsKey(branch string) Key {
	return Key{kind: kindSteps, request: short([]byte("e" + branch))}
}

func (a *Answers) name(k Key) name { return name{taskHash(string(a.task)), k.request} }

// Get reads an entry into answer, and reports whether the log has one.
func (a *Answers) Get(k Key, answer any) bool {
	if a == nil || k.isDecision && a.log.mustDecideAgain(a.name(k)) {
		return false
	}
	_, payload, ok := a.log.get(a.name(k), k.kind)
	return ok && json.Unmarshal(payload, answer) == nil
}

// Check returns an error if the answer that the world has just given must not be logged, as after a standstill in which
// its time limit may have run out. The rollout is then repeated, and would find that answer again.
func (a *Answers) Check() error {
	if a == nil || a.Doubt == nil {
		return nil
	}
	return a.Doubt()
}

// texts has buffers for the JSON of answers, which can be all observations of a rollout.
var texts = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// Put writes an answer as JSON. When it returns, the caller may delete the state from before the answer.
func (a *Answers) Put(k Key, answer any) {
	if a == nil {
		return
	}
	text := texts.Get().(*bytes.Buffer)
	defer texts.Put(text)
	text.Reset()
	err := json.NewEncoder(text).Encode(answer)
	payload := bytes.TrimSuffix(text.Bytes(), []byte("\n"))
	if err != nil || len(payload) > maxPayload {
		return // the log is a cache, so the question is only asked again
	}
	a.log.add(k.kind, a.name(k), payload)
	if k.kind == kindDecision {
		return // there can be one in each turn, and it reaches the file before any reply that depends on it
	}
	a.log.mu.Lock()
	defer a.log.mu.Unlock()
	a.log.flush()
}

// Drop removes an entry of any branch of the task.
func (a *Answers) Drop(k Key) {
	if a == nil {
		return
	}
	n := a.name(k)
	a.log.mu.Lock()
	defer a.log.mu.Unlock()
	delete(a.log.index[n.task], n.request)
}

// CountReplayed counts the reply of a turn that came out of an entry of this log, as if the log had been asked for it.
func (a *Answers) CountReplayed(t *rollout.Turn) {
	// Reading the reply marks it as used, and copies it if it is from another run.
	a.log.get(name{taskHash(string(a.task)), replyKey(t.Prefix(), t.Sampling)}, kindReply)
	a.log.replayed.Add(1)
}

// Scope is one task in one log. It is the key for what the rollouts of a task share until [Answers.AtEnd], because two
// logs can play the same task at once.
type Scope struct {
	log  *Log
	task rollout.TaskID
}

// Scope returns the same value for all branches of a task, and the zero Scope outside a run.
func (a *Answers) Scope() Scope {
	if a == nil {
		return Scope{}
	}
	return Scope{a.log, a.task}
}

// AtEnd calls f when the task is finished or forgotten, unless the run is being stopped then and can be resumed. f must
// not wait, and must not use the log. a must not be nil.
func (a *Answers) AtEnd(f func()) {
	a.log.mu.Lock()
	defer a.log.mu.Unlock()
	if a.log.ends == nil {
		a.log.ends = map[rollout.TaskID][]func(){}
	}
	a.log.ends[a.task] = append(a.log.ends[a.task], func() {
		if a.log.inMemory || a.stopped() == nil {
			f()
		}
	})
}

// end calls the functions of [Answers.AtEnd].
func (l *Log) end(task rollout.TaskID) {
	l.mu.Lock()
	all := l.ends[task]
	delete(l.ends, task)
	l.mu.Unlock()
	for _, f := range all {
		f()
	}
}
