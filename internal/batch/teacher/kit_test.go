package teacher

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/resume/replies"
	"focus/policy"
	"focus/rollout"
)

// In these tests each byte of a text is one id, so that the expected ids can be written as text.

func encode(text string) (ids []rollout.TokenID) {
	for _, b := range []byte(text) {
		ids = append(ids, rollout.TokenID(b))
	}
	return ids
}

func decode(ids []rollout.TokenID) string {
	var text []byte
	for _, id := range ids {
		text = append(text, byte(id))
	}
	return string(text)
}

// template is a chat template.
type template func([]rollout.Message, []rollout.ToolSchema) string

// plain writes every field of the messages and tools, and then begins a reply.
func plain(messages []rollout.Message, tools []rollout.ToolSchema) string {
	var b strings.Builder
	for _, tool := range tools {
		fmt.Fprintf(&b, "[%s %s %s]", tool.Name, tool.Description, tool.Parameters)
	}
	for _, m := range messages {
		fmt.Fprintf(&b, "<%s>%s%s%s%s", m.Role, m.ToolCallID, m.Name, m.Reasoning, m.Content)
		for _, call := range m.ToolCalls {
			fmt.Fprintf(&b, "(%s %s %s)", call.ID, call.Name, call.Arguments)
		}
		b.WriteString("|")
	}
	return b.String() + "<assistant>"
}

func (write template) prepare(_ rollout.Task, messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	return policy.Prompt{Tokens: rollout.NewTokens(encode(write(messages, tools))...)}, nil
}

// logprobOf is the teacher's logprob of the last id of a text. It depends on every id before, so a score
// for another position or after another prefix is another number.
func logprobOf(text string) float32 {
	return -float32(1+crc32.ChecksumIEEE([]byte(text))%(1<<16)) / (1 << 12)
}

// alternative returns the id of a rank among the most likely ones after a prefix, and its logprob.
func alternative(prefix string, rank int) (rollout.TokenID, float32) {
	text := fmt.Sprint(prefix, " rank ", rank)
	return rollout.TokenID(crc32.ChecksumIEEE([]byte(text)) >> 8), logprobOf(text)
}

// oracle is a teacher's server. It keeps each request as "prefix→ids".
type oracle struct {
	mu       sync.Mutex
	requests []string
}

func (o *oracle) score(_ context.Context, prefix rollout.Tokens, ids []rollout.TokenID, k int) (s policy.Scores, _ error) {
	before := decode(prefix.Slice())
	text := before + decode(ids)
	for i := len(before); i < len(text); i++ {
		s.Logprobs = append(s.Logprobs, logprobOf(text[:i+1]))
		for rank := range k {
			id, logprob := alternative(text[:i], rank)
			s.TopIDs = append(s.TopIDs, id)
			s.TopLogprobs = append(s.TopLogprobs, logprob)
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.requests = append(o.requests, before+"→"+decode(ids))
	return s, nil
}

func newTeacher(keys Keys, weight float64) (*Teacher, *oracle) {
	server := &oracle{}
	version := func() rollout.PolicyVersion { return "1" }
	return &Teacher{Keys: keys, Name: "big", Version: version, Score: server.score, Prepare: template(plain).prepare, Weight: weight}, server
}

func newLog(t *testing.T) *replies.Log {
	log, err := replies.Open(t.TempDir(), replies.Header{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, log.Close()) })
	return log
}

// taskOf returns a task whose column "hint" is HINT.
func taskOf(messages ...rollout.Message) rollout.Task {
	return rollout.Task{ID: "t", Messages: messages, Row: json.RawMessage(`{"hint": "HINT"}`)}
}

// node is a turn in a tree of rollouts. The root is node 0, so the first turn is node 1.
type node struct {
	parent int
	reply  string
	// leftOut makes the rollout that ends here invalid.
	leftOut bool
}

// rowsOf returns the rows of a tree, as the engine builds them. The rollout that ends at node n is called n.
func rowsOf(t require.TestingT, task rollout.Task, nodes ...node) []*dataset.Sample {
	tree := dataset.Tree{ID: "tree", Group: "group", Task: task, Nodes: []dataset.Checkpoint{{Parent: dataset.NoParent}}}
	states := []rollout.State{rollout.NewState(task, task.Messages, nil, nil)}
	for i, n := range nodes {
		s := states[n.parent]
		reply := rollout.Completion{Tokens: encode(n.reply + "|"), Finish: rollout.FinishStop, Exact: true}
		for at := range reply.Tokens {
			reply.Logprobs = append(reply.Logprobs, -float32(1+i+at)/8)
		}
		turn := rollout.NewTurn(rollout.NewTokens(encode(plain(s.Messages.AppendTo(nil), nil))...), reply)
		turn.Covers = s.Messages.Len() + 1
		turn.Transition = &rollout.Transition{}
		point := dataset.Checkpoint{Parent: int32(n.parent), Advantages: []float64{float64(i + 1)}, Weight: 1}
		if !slices.ContainsFunc(nodes, func(child node) bool { return child.parent == i+1 }) {
			turn.Transition = &rollout.Transition{Done: true, Stop: rollout.StopAnswered, Outcome: new(1.0)}
			point.Rollout = rollout.RolloutID(fmt.Sprint(i + 1))
			if n.leftOut {
				point.LeftOut = dataset.InvalidPruned
			}
		}
		point.State = s.WithTurn(turn).WithMessages(rollout.Assistant(n.reply), rollout.User("go on"))
		states = append(states, point.State)
		tree.Nodes = append(tree.Nodes, point)
	}
	rows, err := dataset.Build(tree)
	require.NoError(t, err)
	return rows.Samples
}

// rowOf returns a valid row with one turn.
func rowOf(prompt, reply string) *dataset.Sample {
	s := &dataset.Sample{RolloutID: "r", Kind: dataset.KindTask, Valid: true, TokenIDs: encode(prompt + reply), PromptLen: int32(len(prompt))}
	s.Logprobs = make([]float32, s.Len())
	s.Info.Turns = []dataset.TurnInfo{{At: len(prompt), N: len(reply)}}
	return s
}

// column returns an array of a row as a trainer reads it, with 0 at each position that has no value.
func column(s *dataset.Sample, name string) rollout.Array {
	a, _ := s.Arrays.Whole(name, s.Len())
	return a
}
