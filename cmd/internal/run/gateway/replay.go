package gateway

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"focus/agent"
	"focus/cmd/internal/run/gateway/wire"
	"focus/cmd/internal/run/tally"
	"focus/internal/replay"
	"focus/policy"
	"focus/rollout"
)

// Mismatch says that a branch has not reproduced its parent. Reason is one word, so that it can be counted.
type Mismatch struct{ Reason, Detail string }

func (m *Mismatch) Error() string { return m.Detail }

// position names the place of a request in the history of its rollout: the reply that it continues, and
// its number of messages.
func (t *turn) position() string { return fmt.Sprint(t.anchorID(), ".", t.lastMessage.depth()) }

// setPrompt renders the prompt of a turn, or takes it from the parent. The nodes below known are new.
func (s *Session) setPrompt(t *turn, known *node, messages []wire.Message) error {
	if len(s.toReplay) > 0 {
		return s.replayTurn(t, known, messages)
	}
	// The ids of the anchor may hold the tools as the parent described them, for example with another folder.
	if t.anchor != nil && s.isBranch() {
		t.req.Tools = t.anchor.req.Tools
	}
	var err error
	if t.isPlain() {
		t.prompt, err = s.model.renderPlain(t.lastMessage, &t.req)
	} else {
		err = s.model.render(t)
	}
	if err != nil {
		return s.recordRefusal(t, err)
	}
	return nil
}

// recordRefusal returns the refusal for the error of a prompt, and keeps it for branches. They must get it too: a
// program that has compacted after "prompt is too long" would otherwise take another way.
func (s *Session) recordRefusal(t *turn, err error) error {
	if isPolicyFailure(err) {
		s.fail(err)
		return errSessionOver
	}
	refusal := s.model.promptRefusal(t, err)
	if s.workspace != nil {
		s.refusals[t.position()] = refusal
	}
	return refusal
}

// replayTurn finds the turn of the parent that a request repeats, and gives t its prompt. Before the branch point,
// t also gets its reply.
func (s *Session) replayTurn(t *turn, known *node, messages []wire.Message) error {
	index, match, mismatch := s.findInParent(t, messages)
	if mismatch != nil {
		// The parent has no turn for a request that it was refused.
		if refusal := s.past.Refused[t.position()]; refusal != nil {
			return s.recordRefusal(t, refusal)
		}
		s.fail(mismatch)
		return errSessionOver
	}
	s.inexact = s.inexact || match.inexact
	s.toReplay = slices.DeleteFunc(s.toReplay, func(i int) bool { return i == index })

	// The new nodes keep the program's text, so that its later requests match. But the model sees the parent's,
	// such as "took 0.25s" for "took 0.31s", because the parent's replies were sampled after that text.
	original := s.past.Turns[index]
	for n := t.lastMessage; n != known; n = n.parent {
		n.modelHistory = original.Conversation.Messages.Truncate(n.depth())
	}
	record := s.past.Record.Turns[index]
	t.prompt = policy.Prompt{Tokens: original.Prefix(), Covers: len(messages), Prefill: record.Opening}
	t.changesHeader = record.ChangesHeader
	t.req.Tools = original.Conversation.Tools
	if index == len(s.past.Turns)-1 {
		return s.startBranch(t)
	}

	t.id = record.ID
	t.parentIndex = index
	t.parentReply = &agent.Taken{Turn: original, Stop: string(record.Stop), Rest: string(record.Rest), Dropped: record.Dropped}
	t.parentReply.Message = original.Conversation.Messages.At(len(messages))
	t.parentReply.AsSampled = cmp.Or(string(record.AsSampled), t.parentReply.Message.Content)
	t.parentReply.Status = original.Status
	t.parentReply.Attempts = original.Attempts
	return nil
}

// startBranch makes t, which is at the branch point, the first turn that the branch samples.
func (s *Session) startBranch(t *turn) error {
	t.startsBranch = true
	// The branch shares all earlier turns with its parent. One that it has skipped would get its reward for nothing.
	if skipped := len(s.toReplay) + len(s.others.toReplay); skipped > 0 {
		s.fail(&Mismatch{"requests", fmt.Sprintf("the program reached the branch point without %d of its earlier requests", skipped)})
		return errSessionOver
	}
	clear(s.counts) // the parent has counted what came before
	if s.inexact {
		tally.CountInexact.Set(s.counts, 1)
	}
	return nil
}

// findInParent returns the position in the parent's log of the turn that a request repeats, or why there is none.
func (s *Session) findInParent(t *turn, messages []wire.Message) (index int, best likeness, mismatch *Mismatch) {
	index = -1
	mismatch = &Mismatch{"requests", fmt.Sprintf("request %d is none that the parent has sent", len(s.turns)+1)}
	// The messages up to the anchor were compared when they were new.
	firstNew := 0
	if anchor := t.lastMessage.anchor; anchor != nil {
		firstNew = anchor.depth()
	}
	for _, i := range s.toReplay {
		if !s.hasSameForm(i, t, len(messages)) {
			continue
		}
		recorded := s.past.Turns[i].Conversation.Messages
		match, differs := s.model.compareReplay(recorded.From(firstNew), messages[firstNew:])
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

// hasSameForm reports whether turn i of the parent continues the same reply as t, with as many messages and with
// tools of the same names. The names of subagents are not compared, because Claude Code 2.1.349 makes new ones in each run.
func (s *Session) hasSameForm(i int, t *turn, messages int) bool {
	record := s.past.Record.Turns[i]
	recorded := s.past.Turns[i].Conversation
	sameName := func(a, b rollout.ToolSchema) bool { return a.Name == b.Name }
	return record.Anchor == t.anchorID() &&
		record.Named == t.isSubagent() &&
		(recorded.Name == "" || recorded.Name == t.req.Name()) && // the log of an older release has no names
		record.Shape == t.shaping.fingerprint() &&
		recorded.Messages.Len() == messages+1 && // the recorded messages end with the reply
		slices.EqualFunc(recorded.Tools, t.req.Tools, sameName)
}

// likeness says how well the messages of a replayed request match those of the parent's request.
type likeness struct {
	// identical counts the messages with the very same text.
	identical int
	// inexact says that a message is only similar, as "0 failed" is to "3 failed".
	inexact bool
}

// compareReplay compares the messages of a replay with the parent's.
func (m *Model) compareReplay(recorded []rollout.Message, replayed []wire.Message) (likeness, *Mismatch) {
	var l likeness
	for i, now := range replayed {
		was := recorded[i]
		if was.Role != now.Role {
			return l, &Mismatch{"requests", fmt.Sprintf("a message has the role %s, and had %s in the parent", now.Role, was.Role)}
		}
		// No rule says that two pictures are similar, and the program may act on what it has seen.
		if !slices.EqualFunc(was.Pictures, now.Pictures, samePicture) {
			return l, &Mismatch{"picture", fmt.Sprintf("a %s message has other pictures than in the parent", now.Role)}
		}
		// A reply that the program has moved is recorded without the blanks that the program got.
		if was.Sampled != nil && slices.Equal(strings.Fields(was.Content), strings.Fields(now.Content)) {
			was.Content = now.Content
		}
		if was.Content == now.Content {
			l.identical++
		}
		switch verdict, detail := m.volatile.Compare(was.Content, now.Content); verdict {
		case replay.Similar:
			// Most commands print times or process ids, so few branches would be left if numbers had to be
			// equal. The files of the branch are compared too, and the model sees the parent's text.
			l.inexact = true
		case replay.OtherExitCode:
			return l, &Mismatch{"exit_code", "a result " + detail}
		case replay.OtherWord:
			return l, &Mismatch{"output", fmt.Sprintf("a %s message %s", now.Role, detail)}
		}
	}
	return l, nil
}

// restoreReplayed gives the replayed turns what the parent has decided about them, and returns them in the order of
// its log. A turn that both share must not be a fold in one of them and a task turn in the other.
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

// checkBranchPointReached returns a [*Mismatch] if the program of a branch has ended before the branch point.
// Such a branch has sampled nothing, so its reward would say nothing about the policy.
func (s *Session) checkBranchPointReached(stop rollout.StopReason) error {
	if !s.isBranch() || s.reachedBranchPoint {
		return nil
	}
	if stop == rollout.StopTimeLimit {
		return &Mismatch{"time", "the replay took more than twice the time limit of a rollout"}
	}
	return &Mismatch{"ended", fmt.Sprintf("the program ended after %d of %d recorded replies", len(s.turns), len(s.past.Turns)-1)}
}
