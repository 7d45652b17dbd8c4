package viewtest

import (
	"fmt"
	"strings"

	"focus/dataset"
	"focus/rollout"
)

// Fold describes one fold of [ManyFolds].
type Fold struct {
	// Reply and Result come before the fold.
	Reply, Result, Notes string
	// Issue rejects the notes. The rollout then goes on unfolded.
	Issue string
}

// Rooms is a fold of a reader who keeps track of a person. The second rollout differs from fold 900 on.
func Rooms(member, i int) Fold {
	room := []string{"kitchen", "garden", "hall"}[i%3]
	if member == 1 && i >= 900 {
		room = "cellar"
	}
	return Fold{Reply: "Next.", Result: fmt.Sprintf("Page %d of the book.", i), Notes: fmt.Sprintf("After page %d Mary is in the %s.", i, room)}
}

// ManyFolds returns a run of one task with two rollouts, of which the second fails. Each has n replies that a fold
// follows, and an answer. So fold i, which counts from 1, is turn 2i.
func ManyFolds(n int, fold func(member, i int) Fold) Run {
	return Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 2, Edit: func(_ int, tree *dataset.Tree) {
		tree.Text = lettersOf
		for member := range 2 {
			node := &tree.Nodes[member+1]
			s := rollout.NewState(tree.Task, []rollout.Message{rollout.User("Where is Mary?")}, nil, nil)
			for i := 1; i <= n; i++ {
				s = withFold(s, fold(member, i))
			}
			reward := float64(1 - member)
			node.State = withReply(s, "The end.", &rollout.Transition{Action: rollout.Text{}, Done: true, Stop: rollout.StopAnswered, Outcome: &reward})
			node.Advantages = nil
		}
	}}
}

// Chain returns the nodes of one rollout with n folds. A search has asked for each in a pass of its own, so each has a box.
func Chain(task rollout.Task, n int) []dataset.Checkpoint {
	nodes := []dataset.Checkpoint{{Parent: dataset.NoParent, Visits: 1}}
	s := rollout.NewState(task, []rollout.Message{rollout.User("Where is Mary?")}, nil, nil)
	for i := range n {
		s = withFold(s, Rooms(0, i+1))
		nodes = append(nodes, dataset.Checkpoint{Parent: int32(i), State: s, Visits: 1, Pass: i})
	}
	s = withReply(s, "The end.", &rollout.Transition{Action: rollout.Text{}, Done: true, Stop: rollout.StopAnswered, Outcome: new(1.0)})
	return append(nodes, dataset.Checkpoint{Parent: int32(n), State: s, Visits: 1, Pass: n, Rollout: "0123456789abcdef"})
}

func lettersOf(ids []rollout.TokenID) string {
	var b strings.Builder
	for _, id := range ids {
		if id != Special {
			b.WriteByte(byte(id))
		}
	}
	return b.String()
}

func withReply(s rollout.State, text string, after *rollout.Transition) rollout.State {
	var prompt rollout.Tokens
	for _, m := range s.Messages.All() {
		prompt = render(prompt, m)
	}
	s = s.WithMessages(rollout.Assistant(text))
	t := turn(prompt, text, s.Messages.Len())
	t.ContextVersion = s.ContextVersion
	t.Reply = new(rollout.Assistant(text))
	t.Transition = after
	return s.WithMessages(after.Observations...).WithTurn(t)
}

func withFold(s rollout.State, f Fold) rollout.State {
	s = withReply(s, f.Reply, &rollout.Transition{Action: rollout.Text{}, Observations: []rollout.Message{rollout.User(f.Result)}})
	notes := turn(rollout.NewTokens(encode("Write notes. "+f.Result)...), f.Notes, 0)
	notes.Tag = rollout.TagFold
	notes.ContextVersion = s.ContextVersion
	notes.Reply = new(rollout.Assistant(f.Notes))
	notes.Issue = f.Issue
	if f.Issue != "" {
		return s.WithTurn(notes)
	}
	notes.Accepted = true
	notes.Replaced = rollout.Span{Start: 1, End: s.Messages.Len()}
	notes.Fold = &rollout.FoldConversation{
		Messages: []rollout.Message{{Role: rollout.RoleSystem}, {Role: rollout.RoleUser}, {Role: rollout.RoleAssistant}},
		Contents: [][]string{{"Write notes."}, {f.Result}, {f.Notes}},
	}
	s = s.WithTurn(notes)
	rewrite := rollout.Rewrite{At: s.Len(), Effect: "summarised", Before: 60 + len(f.Result), After: 20 + len(f.Notes), Notes: true}
	s = s.Rewritten([]rollout.Message{s.Messages.At(0), rollout.User(f.Notes)})
	s.Rewrites = s.Rewrites.Append(rewrite)
	return s
}
