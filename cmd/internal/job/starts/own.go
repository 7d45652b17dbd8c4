package starts

import (
	"fmt"
	"maps"

	"focus/dataset/taskfile"
	"focus/internal/turn/content"
	"focus/rollout"
)

// Known is what a job knows about the starts of its tasks. Its JSON is part of the state of a training. It
// is not safe for concurrent use.
type Known struct {
	// Starts says where the tasks with a solved conversation start.
	Starts Memory `json:"starts,omitempty"`
	// Successes has the conversations that tasks have found with [Config].Own and still need, by source and id. Each
	// is the JSON of a row's messages. It is kept as text, so that a trainer's checkpoint cannot change it.
	Successes map[string]string `json:"successes,omitempty"`
}

// Clone returns a copy that can learn. A copy of the zero value knows nothing yet.
func (k Known) Clone() Known {
	out := Known{Starts: Memory{}, Successes: map[string]string{}}
	maps.Copy(out.Starts, k.Starts)
	maps.Copy(out.Successes, k.Successes)
	return out
}

// Check refuses entries that no run has written.
func (k Known) Check() error {
	for name, text := range k.Successes {
		if _, err := taskfile.Messages([]byte(text)); err != nil {
			return fmt.Errorf("the success of %q is no conversation: pass what state_dict returned", name)
		}
	}
	return k.Starts.Check()
}

// Begin sets where this play of a task starts. A conversation that the task brings goes before its own success.
func (k Known) Begin(t *rollout.Task, c Config) Visit {
	if !c.Own || !c.On() || t.Solved != nil {
		return k.Starts.Begin(t, c)
	}
	own := &ownSuccess{all: k.Successes, name: NameOf(t), examples: countReplies(t.Messages)}
	own.text = own.all[own.name]
	if own.text != "" {
		t.Solved = SolvedOf([]byte(own.text))
	}
	v := k.Starts.Begin(t, c)
	v.rule = c
	v.own = own
	return v
}

// SolvedOf returns the messages of a row as a conversation to start from, or nil if they cannot be read. It has
// no pictures, because a state has no bytes. The environment shows its own again.
func SolvedOf(messages []byte) *rollout.Solved {
	read, err := taskfile.Messages(messages)
	if err != nil || len(read) == 0 {
		return nil
	}
	return &rollout.Solved{Messages: content.WithoutPictures(read)}
}

// ownSuccess is the part of a visit that keeps and forgets the success of a task.
type ownSuccess struct {
	all  map[string]string
	name string
	// text is the success that the task had when the visit began, or empty.
	text string
	// examples counts the replies in the prompt of the task.
	examples int
}

// learnOwn is [Visit.Learn] for a task that starts from its own success.
func (v Visit) learnOwn(r Result) (moved bool) {
	own := v.own
	switch {
	case len(r.Rewards) == 0:
		return false
	case own.all[own.name] != own.text:
		// Another group of the task has found or dropped a success meanwhile. The first one stands.
		return true
	case r.Given > 0:
		return v.learnStart(r)
	case v.rule.passes(r.Rewards):
		// The policy solves the task from the root, so a late start would only teach it what it knows.
		v.forget()
		return false
	case own.text != "" && v.given == 0:
		// The start has reached the root, and may have to move later again.
		return v.learnStart(r)
	}
	// The task has no success, or one that was not reproduced, as in a game with luck.
	v.forget()
	solved := SolvedOf(r.success.messages)
	// The last reply is never given, so a success with only one has no start.
	if solved == nil || countReplies(solved.Messages)-own.examples < 2 {
		return false
	}
	own.all[own.name] = string(r.success.messages)
	return true
}

func (v Visit) forget() {
	delete(v.own.all, v.own.name)
	delete(v.memory, v.key)
}
