package gateway

import (
	"fmt"
	"slices"
	"strings"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/resume/replay"
	"focus/rollout"
)

// This file compares a request of a replay with the request of the parent.

// likeness says how well the messages of a branch's request match the messages of the parent's request.
type likeness struct {
	// identical counts the messages with the very same text.
	identical int
	// inexact says that a message is only similar, as "0 failed" is to "3 failed".
	inexact bool
}

// compareMessages compares the messages of a replay with the parent's.
func (r *replayer) compareMessages(recorded []rollout.Message, replayed []wire.Message) (likeness, *Mismatch) {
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
		// The parent's record has a reply that the program has moved without its outer blanks, although the program got
		// them. So blanks do not count in a reply.
		if was.Sampled != nil && slices.Equal(strings.Fields(was.Content), strings.Fields(now.Content)) {
			was.Content = now.Content
		}
		if was.Content == now.Content {
			l.identical++
		}
		if r.past.Exact {
			differs := r.compareWholeMessages(was, now.Message)
			if differs != nil {
				return l, differs
			}
			continue
		}
		switch verdict, detail := r.volatile.Compare(was.Content, now.Content); verdict {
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

// compareWholeMessages returns a mismatch unless two messages are the same. Otherwise a program could draw the number 3,
// and score a reply to the parent's "Remember the number 2".
func (r *replayer) compareWholeMessages(was, now rollout.Message) *Mismatch {
	what := fmt.Sprintf("a %s message", now.Role)
	if differs := r.compareExactly(what, was.Content, now.Content); differs != nil {
		return differs
	}
	// The record of a reply has its reasoning, even if the program has dropped that.
	if now.Reasoning != "" {
		if differs := r.compareExactly(what, strings.TrimSpace(was.Reasoning), strings.TrimSpace(now.Reasoning)); differs != nil {
			return differs
		}
	}
	// A program can write tool calls into the history itself.
	isSame := func(a, b rollout.ToolCall) bool {
		return sameCall(a, b) || a.Name == b.Name && r.compareExactly(what, string(a.Arguments), string(b.Arguments)) == nil
	}
	if !slices.EqualFunc(was.ToolCalls, withValidArguments(now).ToolCalls, isSame) {
		return &Mismatch{"output", what + " has other tool calls than in the parent"}
	}
	return nil
}

// compareTools compares two lists of tools with the same names. Their texts count only in an exact replay, because the
// tools in a sandbox can name a folder that is new in each run.
func (r *replayer) compareTools(recorded, replayed []rollout.ToolSchema) *Mismatch {
	if !r.past.Exact {
		return nil
	}
	for i, now := range replayed {
		was := recorded[i]
		differs := r.compareExactly("the tool "+now.Name, was.Description+"\n"+string(was.Parameters), now.Description+"\n"+string(now.Parameters))
		if differs != nil {
			return differs
		}
	}
	return nil
}

// compareExactly returns a mismatch unless two texts are equal without their volatile parts. what names the text.
func (r *replayer) compareExactly(what, recorded, replayed string) *Mismatch {
	recorded = r.volatile.Strip(recorded)
	replayed = r.volatile.Strip(replayed)
	if recorded == replayed {
		return nil
	}
	want, got := replay.Excerpts(recorded, replayed)
	return &Mismatch{"output", fmt.Sprintf("%s has %q, and had %q in the parent", what, got, want)}
}
