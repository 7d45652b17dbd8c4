package starts

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"focus/rollout"
)

// Memory has the start of each task that was played, as two numbers: the given turns, and the last move.
// The move is positive if the start went earlier: {20, 8} came from 28 given turns. Its JSON is part of the
// state of a training. It is not safe for concurrent use.
type Memory map[string][2]int

// Check refuses entries that no run has written.
func (m Memory) Check() error {
	for key, entry := range m {
		given, move := entry[0], entry[1]
		if given < 0 || max(given, move, -move) > 1<<30 {
			return fmt.Errorf("the start of %q is %v: pass what state_dict returned", key, entry)
		}
	}
	return nil
}

// Visit is one play of a task. The zero Visit stands for a task without a solved conversation.
type Visit struct {
	memory Memory
	key    string
	rule   Config
	// given is the number of turns that this visit asks for, and lastMove the move that led there.
	given, lastMove int
	// maxGiven is the latest start. It leaves the last reply to the policy.
	maxGiven int
	// step is [Config].Step or its default.
	step int
	// own is nil unless the task may start from its own success.
	own *ownSuccess
}

// Begin sets where this play of a task starts.
func (m Memory) Begin(t *rollout.Task, c Config) Visit {
	if t.Solved == nil {
		return Visit{}
	}
	turns := solvedTurns(t)
	eighth := (turns + 7) / 8
	v := Visit{memory: m, key: keyOf(t), rule: c, maxGiven: max(0, turns-1), step: max(1, cmp.Or(c.Step, eighth))}
	entry, known := m[v.key]
	if known {
		v.given, v.lastMove = entry[0], entry[1]
	} else {
		// The first start is one step before the end: 28 of 32 turns. A step that is longer than the
		// conversation still gives one turn, or the conversation would never be used.
		v.given = min(v.maxGiven, max(1, turns-v.step))
		v.lastMove = v.step
	}
	if v.given == 0 {
		t.Solved = nil // the group starts at the root, as for any other task
		return v
	}
	// Other plays of the task share the conversation, so this one gets a copy.
	solved := *t.Solved
	solved.Turns = v.given
	// A task gets its first entry only from a group whose conversation was played to its end and succeeded.
	// So later visits need to play only the given turns.
	solved.Proven = known
	t.Solved = &solved
	return v
}

// keyOf returns the key of a task with a conversation in a [Memory], such as "source/id/1a2b3c4d5e6f".
func keyOf(t *rollout.Task) string {
	text, _ := json.Marshal(t.Solved.Messages) // they were read from JSON
	return NameOf(t) + "/" + rollout.DeriveID("solved", string(text))[:12]
}

// NameOf returns "source/id", or the id outside a mixture.
func NameOf(t *rollout.Task) string {
	name := strings.TrimPrefix(t.Source+"/", "/") + string(t.ID)
	// JSON would change a key that is not UTF-8, and a restored training would not find it.
	return strings.ToValidUTF8(name, "?")
}

// solvedTurns returns the number of turns in the conversation of a task.
func solvedTurns(t *rollout.Task) int {
	messages := t.Solved.Messages
	turns := countReplies(messages)
	// A conversation that begins with the prompt repeats the answers of few-shot examples, which are no turns.
	if len(messages) > 0 && messages[0].Role != rollout.RoleAssistant {
		turns -= countReplies(t.Messages)
	}
	return turns
}

func countReplies(messages []rollout.Message) (n int) {
	for _, m := range messages {
		if m.Role == rollout.RoleAssistant {
			n++
		}
	}
	return n
}

// Learn moves the start, and keeps or forgets the task's own success. It reports whether the next visit has
// another start than this one.
func (v Visit) Learn(r Result) (moved bool) {
	if v.own != nil {
		return v.learnOwn(r)
	}
	return v.learnStart(r)
}

func (v Visit) learnStart(r Result) (moved bool) {
	// A task without a conversation, or with one of a single reply, always starts at the root.
	if v.memory == nil || v.maxGiven == 0 {
		return false
	}
	// A group without rewards has not failed the task: its sandbox may have been down.
	if len(r.Rewards) == 0 {
		return false
	}
	// The conversation was not reproduced, so the group began at the root. An entry would mark it as proven.
	if r.Given == 0 && v.given > 0 {
		return false
	}
	// Two groups of a task can play at once. If the first has moved the start from 28 to 24, the result
	// of the second is about a start that is no longer in use.
	if entry, known := v.memory[v.key]; known && entry[0] != v.given {
		return true
	}
	next := max(0, min(r.Given-v.move(r.Rewards), v.maxGiven))
	// The group got fewer turns than it asked for, because a fold has failed or the context is full after them.
	// So its rewards say nothing about a later start.
	if r.Given < v.given {
		next = min(next, r.Given)
	}
	// A start that stays keeps its last move, from which the next one is computed.
	v.memory[v.key] = [2]int{next, cmp.Or(r.Given-next, v.lastMove)}
	return next != r.Given
}

// move returns by how many turns the start moves earlier after a group with these rewards. It is negative
// if the start moves later.
func (v Visit) move(rewards []float64) int {
	passed := v.rule.passed(rewards)
	half := max(1, max(v.lastMove, -v.lastMove)/2)
	switch {
	case passed == 0:
		// The start is too hard. If it went from 20 to 4, it goes half of the way back, to 12.
		return -half
	case !v.rule.passes(rewards):
		// Some succeed and some fail, so the group has advantages. The policy learns here.
		return 0
	case v.lastMove < 0:
		// The start came from one that was too hard. If it went from 12 to 16, it goes to 14 and not back to 12.
		return half
	case passed == len(rewards):
		// The start is too easy, and each visit here is a group that teaches nothing. So the moves
		// double: 28, 20, 4, 0.
		return max(1, 2*v.lastMove)
	default:
		// Some rollouts still fail, so the next start should be only a little harder: 28, 24, 20.
		return max(1, min(2*v.lastMove, v.step))
	}
}
