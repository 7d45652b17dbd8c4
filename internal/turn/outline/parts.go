package outline

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"focus/internal/turn/content"
	"focus/rollout"
)

// This file has the parts of an episode that credits and all kinds of rewards read too.

// Main returns the main conversation of the episode of s. The messages that a search has put before the first reply
// count as its prompt: many rewards read only the first message of a completion, and would score the hint.
func Main(s *rollout.State, episode rollout.Episode) rollout.Episode {
	e := episode.Main()
	if s.Hint == nil || len(e.Replies) == 0 {
		return e
	}
	e.Prompt = slices.Concat(e.Prompt, e.Replies[0].Before)
	e.Replies = slices.Clone(e.Replies)
	e.Replies[0].Before = nil
	return e
}

// Completion returns the messages of a conversation after its prompt.
func Completion(conversation rollout.Episode) []rollout.Message {
	messages := conversation.Completion()
	if len(messages) == 0 {
		return nil
	}
	// Rewards get the last reply of a plain completion as they get the last reply of a chat, so that " Lima" equals
	// "Lima". Rows keep its blanks, because their messages are the pieces of one text.
	if last := conversation.Replies[len(conversation.Replies)-1]; IsPlain(last.Turns[0]) {
		messages[len(messages)-1-len(last.Observations)].Content = content.Tidy(last.Content)
	}
	return messages
}

// IsPlain reports whether t continues a text that has no chat template.
func IsPlain(t *rollout.Turn) bool { return t.Conversation != nil && t.Conversation.Plain }

// positions walks the replies that are messages of a conversation, with their positions from the start of the prompt.
func positions(conversation rollout.Episode) iter.Seq2[int, *rollout.Reply] {
	return func(yield func(int, *rollout.Reply) bool) {
		at := len(conversation.Prompt)
		for i := range conversation.Replies {
			r := &conversation.Replies[i]
			at += len(r.Before)
			if !r.Extended {
				if !yield(at, r) {
					return
				}
				at++
			}
			at += len(r.Observations)
		}
	}
}

// PromptLen counts the messages of the prompt and of the given replies.
func PromptLen(main rollout.Episode) int {
	n := len(main.Prompt)
	for at, r := range positions(main) {
		if r.At < 0 {
			n = at + 1 + len(r.Observations)
		}
	}
	return n
}

// answerAt returns the position of the last reply to the task, or -1. A manager's sub-agent can have it, as with a
// call that submits, because other kinds of rewards read the last message of the assistant too.
func answerAt(main rollout.Episode) int {
	last := -1
	for at, r := range positions(main) {
		// In the branch of a program, a shared turn has the agent's name from the parent.
		if t := r.Turns[0]; t.IsReply() || t.Kind() == rollout.SubAgentAction || t.Conversation != nil {
			last = at
		}
	}
	return last
}

// Folds counts the compactions of a context manager or of a program.
func Folds(s *rollout.State) int { return max(s.Rewrites.Len(), s.Folds()) }

// Notes returns the summaries of the main conversation of s.
func Notes(s *rollout.State, main rollout.Episode) []string {
	notes := notesBeforeReplies(s)
	for i := range main.Replies {
		notes = append(notes, main.Replies[i].Notes...)
	}
	return notes
}

// notesBeforeReplies returns the notes that a manager wrote before the first reply. An episode lacks them, because it
// keeps notes with the reply before them. A manager that reads a long document in pieces writes all its notes before
// that reply.
func notesBeforeReplies(s *rollout.State) (notes []string) {
	if len(s.Given) > 0 {
		return nil
	}
	version := -1
	for t := range s.Turns() {
		if t.Tag != rollout.TagFold {
			break
		}
		if !t.Accepted || t.Reply == nil || t.Notes == rollout.NotesNotKept {
			continue
		}
		if t.Notes == rollout.NotesUnmarked && t.ContextVersion == version {
			notes = notes[:len(notes)-1] // without marks, the last turn of a fold has its notes
		}
		notes = append(notes, t.Reply.Content)
		version = t.ContextVersion
	}
	return notes
}

// Given returns the text of a reply that was not sampled: its prefill, and what was written between its segments.
func Given(r *rollout.Reply, text Decoder) string {
	if r.At < 0 {
		if len(r.Sampled) == 0 {
			return r.Content
		}
		return text(r.Sampled)
	}
	var ids []rollout.TokenID
	first, last := r.Turns[0], r.Turns[len(r.Turns)-1]
	prefill := len(r.Sampled) - (last.Unbroken().Context.Len() - first.PrefixLen)
	// A message can have more ids for another reason, such as a token that closes it. The prompt has none of those.
	if prefill > 0 && prefill <= len(r.Sampled) && slices.Equal(r.Sampled[:prefill], endOfPrompt(first, prefill)) {
		ids = slices.Clone(r.Sampled[:prefill])
	}
	for i, t := range r.Turns[1:] {
		ids = append(ids, writtenBetween(r.Turns[i], t)...)
	}
	if len(ids) == 0 {
		return ""
	}
	return text(ids)
}

// writtenBetween returns the ids that a reply has got between two segments. They can replace the end of the first one.
func writtenBetween(earlier, t *rollout.Turn) []rollout.TokenID {
	if t.UnbrokenPrompt == nil {
		return nil
	}
	before := earlier.Unbroken().Context
	start := min(before.Len(), t.UnbrokenPrompt.Len()-t.Begun)
	old, now := before.From(start), t.UnbrokenPrompt.From(start)
	kept := 0
	for kept < min(len(old), len(now)) && old[kept] == now[kept] {
		kept++
	}
	return now[kept:]
}

func endOfPrompt(t *rollout.Turn, n int) []rollout.TokenID {
	return t.Prefix().From(max(0, t.PrefixLen-n))
}

func sampled(t *rollout.Turn) int { return t.Context.Len() - t.PrefixLen }

// HasLogprobs reports whether each sampled token of t has a logprob.
func HasLogprobs(t *rollout.Turn) bool { return len(t.Logprobs) == sampled(t) }

// Packed returns logprobs as little-endian float32.
func Packed(logprobs []float32) []byte {
	data := make([]byte, 0, 4*len(logprobs))
	for _, logprob := range logprobs {
		data = binary.LittleEndian.AppendUint32(data, math.Float32bits(logprob))
	}
	return data
}

// stepReward returns 0 for a number that has failed the rollout, because JSON cannot hold it.
func stepReward(t *rollout.Turn) float64 {
	if tr := t.Transition; tr != nil && tr.Reward != nil && math.Abs(*tr.Reward) <= rollout.MaxReward {
		return *tr.Reward
	}
	return 0
}
