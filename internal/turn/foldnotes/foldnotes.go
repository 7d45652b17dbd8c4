// Package foldnotes decides which reply of a fold is its notes. The agent marks that turn when it rewrites the
// conversation. Episodes and the check for bad folds both read the mark.
package foldnotes

import (
	"slices"
	"strings"
	"unicode"

	"focus/rollout"
)

const (
	// verdictTokens is the longest limit of a reply that leaves room only for a verdict, such as "yes".
	verdictTokens = 8
	// quoteWords is how many words in a row show that they were copied.
	quoteWords = 4
)

// Decode turns ids into text, as the policy does.
type Decode = func([]rollout.TokenID) (string, []int)

// Mark sets [rollout.Turn].Notes in the turns of one fold. added has the texts that the fold has put into the conversation.
func Mark(fold []*rollout.Turn, added []string, decode Decode) {
	replies := slices.DeleteFunc(slices.Clone(fold), func(t *rollout.Turn) bool { return t.Reply == nil || t.Kind() == rollout.SubAgentAction })
	notes := quoted(replies, added, decode)
	// A manager that adds no text has only asked what to drop.
	if notes == nil && len(replies) > 0 && len(added) > 0 {
		if !replies[0].Accepted {
			return // a tool has asked, and it adds its result whether or not it keeps any notes
		}
		notes = lastBeforeVerdicts(replies) // the manager has changed them, for example from JSON to a list
	}
	for _, t := range fold {
		t.Notes = rollout.NotesNotKept
	}
	if notes != nil {
		notes.Notes = rollout.NotesKept
	}
}

// quoted returns the reply that the added texts quote, or nil. A question about the notes may follow them.
func quoted(replies []*rollout.Turn, added []string, decode Decode) *rollout.Turn {
	all := strings.Join(added, "\n")
	var short *rollout.Turn
	longFollows := false
	for _, t := range slices.Backward(replies) {
		if t.Issue != "" {
			continue // the accepted notes can repeat a rejected attempt
		}
		text := OwnText(t, t.Reply, decode)
		isLong := len(strings.Fields(text)) >= quoteWords
		if isLong && strings.Contains(all, text) {
			return t
		}
		// A short reply proves little: the "3" of "How many turns?" can also end the notes that were written after it.
		longFollows = longFollows || isLong
		if short == nil && !longFollows && endsLine(all, text) {
			short = t
		}
	}
	return short
}

func lastBeforeVerdicts(replies []*rollout.Turn) *rollout.Turn {
	for _, t := range slices.Backward(replies) {
		if !IsVerdict(t) {
			return t
		}
	}
	return replies[len(replies)-1]
}

// endsLine reports whether the words of a reply end a line. To find them anywhere would not do: "no" is in "no key yet".
func endsLine(text, reply string) bool {
	want := Words(reply)
	for line := range strings.Lines(text) {
		words := Words(line)
		if len(want) > 0 && slices.Equal(words[max(0, len(words)-len(want)):], want) {
			return true
		}
	}
	return false
}

// Words returns the words and numbers of a text in lower case.
func Words(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// IsVerdict reports whether the manager has left a reply too few tokens for ordinary notes. A limit that only the
// rollout's budget has lowered says nothing about what the manager wanted.
func IsVerdict(t *rollout.Turn) bool {
	if t.Fold != nil && t.Fold.MaxTokens > 0 {
		return t.Fold.MaxTokens <= verdictTokens
	}
	return t.Sampling.MaxTokens <= verdictTokens
}

// OwnText returns the text of a reply without the beginning that the model was given.
func OwnText(t *rollout.Turn, reply *rollout.Message, decode Decode) string {
	text := strings.TrimSpace(reply.Content)
	given := len(reply.Sampled) - (t.Context.Len() - t.PrefixLen)
	if given <= 0 {
		return text
	}
	begin, _ := decode(reply.Sampled[:given])
	// The beginning can first close the reasoning, as with "</think>". The text has only what follows such a tag.
	for {
		if own, found := strings.CutPrefix(text, strings.TrimSpace(begin)); found {
			return strings.TrimSpace(own)
		}
		tagEnd := strings.IndexAny(begin, ">]")
		if tagEnd < 0 {
			return text
		}
		begin = begin[tagEnd+1:]
	}
}
