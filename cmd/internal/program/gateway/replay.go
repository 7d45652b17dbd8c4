package gateway

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/host/account"
	"focus/internal/resume/replay"
	"focus/policy"
	"focus/rollout"
)

// Mismatch says that a branch has not reproduced its parent. Reason is one word, so that it can be counted.
type Mismatch struct{ Reason, Detail string }

func (m *Mismatch) Error() string { return m.Detail }

// replayer answers the requests of a branch before its branch point with what the parent got, for the trained policy
// and for other models. It has no lock: the [scheduler] calls it under its own.
type replayer struct {
	// past is empty unless the rollout is a branch.
	past Past
	// volatile finds the parts of a text that may differ between the parent and the branch.
	volatile replay.Rule

	// turnsLeft has the positions in past of the turns that the program has not asked for yet, in the order
	// of the parent's requests.
	turnsLeft []int
	// replies counts the parent's replies before the branch point.
	replies int
	// othersLeft has the parent's requests for other models that the program has not sent yet.
	othersLeft []OtherRecord
	// inexact says that a message of the replay was only similar to the parent's.
	inexact bool
	// timing counts the time as a replay in the account of the rollout, until the branch asks for its first new reply.
	timing account.Span
}

// newReplayer begins the replay of past. With an empty past, the result replays nothing.
func newReplayer(ctx context.Context, volatile replay.Rule, past Past) *replayer {
	r := &replayer{past: past, volatile: volatile, othersLeft: past.othersBeforePoint()}
	if r.isBranch() {
		r.timing = account.Begin(ctx, account.Replay)
	}
	for i := range past.Turns {
		// No request asks for the notes of a context manager.
		if past.Record.Turns[i].ID != "" {
			r.turnsLeft = append(r.turnsLeft, i)
		}
	}
	r.replies = len(r.turnsLeft) - 1
	slices.SortFunc(r.turnsLeft, func(a, b int) int { return past.Record.Turns[a].Asked - past.Record.Turns[b].Asked })
	return r
}

// isBranch reports whether the rollout begins with the replay of a parent.
func (r *replayer) isBranch() bool { return len(r.past.Turns) > 0 }

// isReplaying reports whether the program has yet to send a request of the parent for the trained policy.
func (r *replayer) isReplaying() bool { return len(r.turnsLeft) > 0 }

// stopTiming ends the time that counts as a replay in the account of the rollout. A second call has no effect.
func (r *replayer) stopTiming() {
	r.timing.End()
	r.timing = account.Span{}
}

// endedEarly returns the error of a branch whose program has ended before the branch point, after so many replies.
func (r *replayer) endedEarly(stop rollout.StopReason, replies int) *Mismatch {
	if stop == rollout.StopTimeLimit {
		return &Mismatch{"time", "the replay took more than twice the time limit of a rollout"}
	}
	return &Mismatch{"ended", fmt.Sprintf("the program ended after %d of %d recorded replies", replies, r.replies)}
}

// position returns a key for the place of a request in its rollout. It consists of the id of the reply that the request
// continues, and the request's number of messages.
func (t *turn) position() string { return fmt.Sprint(t.anchorID(), ".", t.lastMessage.depth()) }

// fillTurn finds the turn of the parent that a request repeats, and gives t the prompt of that turn. Before the branch
// point, t also gets the reply. If the parent was refused the request, fillTurn returns that refusal. An error is a
// [*Mismatch], whose text calls the request by its number.
func (r *replayer) fillTurn(t *turn, known *node, messages []wire.Message, number int) (refusal *wire.Error, err error) {
	index, match, mismatch := r.findInParent(t, messages, number)
	if mismatch != nil {
		// The parent has no turn for a request that it was refused.
		if refusal := r.past.Refused[t.position()]; refusal != nil {
			return refusal, nil
		}
		return nil, mismatch
	}
	r.inexact = r.inexact || match.inexact
	r.turnsLeft = slices.DeleteFunc(r.turnsLeft, func(i int) bool { return i == index })

	original := r.past.Turns[index]
	t.showTextsOf(original, known)
	record := r.past.Record.Turns[index]
	t.prompt = policy.Prompt{Tokens: original.Prefix(), Covers: len(messages), Prefill: record.Opening}
	t.changesHeader = record.ChangesHeader
	t.req.Tools = original.Conversation.Tools
	if index == len(r.past.Turns)-1 {
		return nil, r.startBranch(t)
	}

	t.id = record.ID
	t.parentIndex = index
	t.parentScores = record.Scores
	t.parentReply = &agent.Taken{Turn: original, Stop: string(record.Stop), Rest: string(record.Rest), Dropped: record.Dropped}
	t.parentReply.Message = original.Conversation.Messages.At(len(messages))
	t.parentReply.AsSampled = cmp.Or(string(record.AsSampled), t.parentReply.Message.Content)
	if original.Transition != nil {
		t.parentReply.Action = original.Transition.Action
	}
	t.parentReply.Status = original.Status
	t.parentReply.Attempts = original.Attempts
	return nil, nil
}

// showTextsOf gives the model the texts of a parent's turn in the messages of t below the node known. The nodes keep the
// program's text, so that its later requests match. But the model sees the parent's, such as "took 0.25s" for
// "took 0.31s", because the parent's replies were sampled after that text.
func (t *turn) showTextsOf(original *rollout.Turn, known *node) {
	for n := t.lastMessage; n != known; n = n.parent {
		n.modelHistory = original.Conversation.Messages.Truncate(n.depth())
	}
}

// startBranch makes t, which is at the branch point, the first turn that the branch samples.
func (r *replayer) startBranch(t *turn) error {
	t.startsBranch = true
	// The branch shares all earlier turns with its parent. One that it has skipped would get its reward for nothing.
	if skipped := len(r.turnsLeft) + len(r.othersLeft); skipped > 0 {
		return &Mismatch{"requests", fmt.Sprintf("the program reached the branch point without %d of its earlier requests", skipped)}
	}
	return nil
}

// findInParent returns the position in the parent's turns of the turn that a request repeats, or why there is none.
// number is the request's number, for the text of the mismatch.
func (r *replayer) findInParent(t *turn, messages []wire.Message, number int) (index int, best likeness, mismatch *Mismatch) {
	index = -1
	mismatch = &Mismatch{"requests", fmt.Sprintf("request %d is none that the parent has sent", number)}
	// The messages up to the anchor were compared when they were new.
	firstNew := 0
	if anchor := t.lastMessage.anchor; anchor != nil {
		firstNew = anchor.depth()
	}
	for _, i := range r.turnsLeft {
		if !r.hasSameForm(i, t, len(messages)) {
			continue
		}
		recorded := r.past.Turns[i].Conversation.Messages
		match, differs := r.compareMessages(recorded.From(firstNew), messages[firstNew:])
		differs = cmp.Or(differs, r.compareTools(r.past.Turns[i].Conversation.Tools, t.req.Tools))
		if differs != nil {
			mismatch = differs
			continue
		}
		// Two subagents can start in any order with "check part 1" and "check part 2", which are similar. Each
		// must get its own reply, so identical texts win. Among equals, the one that the parent asked first does.
		if index < 0 || match.identical > best.identical {
			index = i
			best = match
		}
	}
	if index < 0 {
		return index, best, mismatch
	}
	return index, best, nil
}

// hasSameForm reports whether turn i of the parent continues the same reply as the new turn, has as many messages, and
// has the same [wire.Request.Name], tool names and [shaping]. The ids that a program gives its subagents are not
// compared, because Claude Code 2.1.349 makes new ones in each run.
func (r *replayer) hasSameForm(i int, t *turn, messages int) bool {
	record := r.past.Record.Turns[i]
	recorded := r.past.Turns[i].Conversation
	sameName := func(a, b rollout.ToolSchema) bool { return a.Name == b.Name }
	return record.Anchor == t.anchorID() &&
		record.Named == t.isSubagent() &&
		(recorded.Name == "" || recorded.Name == t.req.Name()) && // the log of an older release has no names
		record.Shape == t.shaping.fingerprint() &&
		recorded.Messages.Len() == messages+1 && // the recorded messages end with the reply
		slices.EqualFunc(recorded.Tools, t.req.Tools, sameName)
}

// restoreReplayed copies from the parent whether each replayed turn is a fold and whether it is trained. It returns
// those turns in the parent's order. A turn that parent and branch share must not be a fold in one of them and a task
// turn in the other.
func restoreReplayed(turns []*turn) []*turn {
	var replayed []*turn
	for _, t := range turns {
		if t.isReplayed() {
			t.isFold = t.Turn.Tag == rollout.TagFold
			t.foldAccepted = t.Turn.Accepted
			t.unusedReason = rollout.UnusedReason(t.Turn.Unused())
			replayed = append(replayed, t)
		}
	}
	slices.SortFunc(replayed, func(a, b *turn) int { return a.parentIndex - b.parentIndex })
	return replayed
}
