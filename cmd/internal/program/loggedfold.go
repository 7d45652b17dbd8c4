package program

import (
	"slices"

	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// loggedFold has the fields of a context manager's turn that JSON would leave out or change. The names of its fields are
// a stored format.
type loggedFold struct {
	// Messages are those of [rollout.FoldConversation].
	Messages  []loggedMessage
	Reply     []loggedMessage      `json:",omitempty"`
	Notes     rollout.NotesMark    `json:",omitempty"`
	SubAgents []rollout.StopReason `json:",omitempty"`
}

// packFold moves those fields from the turn to p.Fold.
func (p *loggedTurn) packFold() {
	t := &p.Turn
	if t.Fold == nil {
		return
	}
	p.Fold = &loggedFold{Messages: packMessages(t.Fold.Messages...), Notes: t.Notes, SubAgents: t.SubAgents}
	if t.Reply != nil {
		p.Fold.Reply = packMessages(*t.Reply)
	}
	t.Fold = new(*t.Fold)
	t.Fold.Messages = nil
}

// unpackFold undoes [loggedTurn.packFold].
func (p *loggedTurn) unpackFold() {
	if p.Fold == nil {
		return
	}
	t := &p.Turn
	t.Fold.Messages = unpackMessages(p.Fold.Messages...)
	t.Notes = p.Fold.Notes
	t.SubAgents = p.Fold.SubAgents
	for _, reply := range unpackMessages(p.Fold.Reply...) {
		t.Reply = &reply
	}
}

// baseAfter returns the turn with which the one after t shares its ids and messages in the log. That is never a fold of
// a context manager: it lacks the program's history, which would then be stored again after each fold.
func baseAfter(before, t *rollout.Turn) *rollout.Turn {
	if t.Fold != nil {
		return before
	}
	return t
}

// withTurn appends the next turn of the logged rollout to s.
func (p *loggedState) withTurn(s rollout.State, t *rollout.Turn) rollout.State {
	s = s.WithTurn(t)
	if slices.Contains(p.Discarded, s.Len()-1) {
		return foldnotes.WithDiscarded(&s)
	}
	return s
}
