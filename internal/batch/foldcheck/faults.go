package foldcheck

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"unicode"

	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// Fault says why notes are bad. Runs store these names, so they never change.
type Fault string

const (
	// Empty notes have no text besides reasoning and their given beginning.
	Empty Fault = "empty"
	// Call is a tool call in the place of notes.
	Call Fault = "tool_call"
	// Echo only repeats the request for notes.
	Echo Fault = "repeats_request"
	// Refusal is an apology in the place of notes.
	Refusal Fault = "refusal"
	// Rejected notes could not be used for another reason, such as malformed JSON.
	Rejected Fault = "rejected"
)

const (
	// phraseWords is how many words in a row show that they were copied.
	phraseWords = 4
	// echoPercent is the share of its words that an echo has from the request. The rest allows for "Sure, here it is".
	echoPercent = 60
	// instructionWords is more than the different words of an instruction. A request with more also has a document.
	instructionWords = 300
)

// judge reads a reply as notes.
func (c *check) judge(t *rollout.Turn, reply *rollout.Message) Notes {
	text := foldnotes.OwnText(t, reply, c.decode)
	n := Notes{Turn: t, Text: text}
	for _, call := range reply.ToolCalls {
		n.Text = strings.TrimSpace(n.Text + "\n" + callText(call))
	}
	hasCall := len(reply.ToolCalls) > 0
	switch {
	case hasCall && t.Fold != nil && offers(t.Fold.Tools, reply.ToolCalls[0]) && !offers(c.tools, reply.ToolCalls[0]):
		// A manager can take its notes through a tool of its own.
	case hasCall && isBlank(text):
		n.Fault = Call
	case !hasCall && len(t.Attempts) > 0 && t.Attempts[0].Span.Start == 0:
		n.Fault = Call // one that cannot be read stays in the text
	case isBlank(text):
		n.Fault = Empty
	case c.isRefusal(text):
		n.Fault = Refusal
	case t.Fold != nil && c.isEcho(text, t.Fold):
		n.Fault = Echo
	}
	return n
}

func callText(call rollout.ToolCall) string {
	return "calls " + call.Name + " " + string(call.Arguments)
}

// isBlank also holds for the marks of an empty list.
func isBlank(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsSpace(r) && !strings.ContainsRune("-*.:", r) })
}

// isRefusal reports whether a text begins with an apology in English, and has no number and no phrase besides those
// of the task. "Sorry, the id is 17" still tells a fact.
func (c *check) isRefusal(text string) bool {
	apologies := []string{"I'm sorry", "I’m sorry", "I am sorry", "Sorry", "I apologize", "I apologise"}
	if !slices.ContainsFunc(apologies, func(a string) bool { return strings.HasPrefix(text, a) }) {
		return false
	}
	learnt := maps.Clone(c.said)
	var ofTask []string
	for _, m := range c.state.Seed {
		delete(learnt, m.Content)
		ofTask = append(ofTask, foldnotes.Words(m.Content)...)
	}
	words := foldnotes.Words(text)
	isNewNumber := func(word string) bool { return hasDigit(word) && !slices.Contains(ofTask, word) }
	return !slices.ContainsFunc(words, isNewNumber) && countTrue(copiedFrom(words, slices.Collect(maps.Keys(learnt)))) == 0
}

func hasDigit(word string) bool { return strings.ContainsFunc(word, unicode.IsDigit) }

// isEcho reports whether a text has little but the manager's own words. A request also quotes the conversation,
// earlier notes or a part of the task's row, and good notes copy from those.
func (c *check) isEcho(text string, asked *rollout.FoldConversation) bool {
	var request []string
	for i, m := range asked.Messages {
		for _, piece := range asked.Contents[i] {
			if m.Role != rollout.RoleAssistant && !c.said[piece] {
				request = append(request, piece)
			}
		}
	}
	words := foldnotes.Words(text)
	own := vocabulary(request)
	needed := max(phraseWords, len(words)*echoPercent/100)
	shared := slices.DeleteFunc(slices.Clone(words), func(word string) bool { return !own[word] })
	if len(shared) < needed {
		return false // most notes end here, before the whole conversation is read
	}
	echoed := copiedFrom(words, request)
	if countTrue(echoed) < needed {
		return false
	}
	// Good notes often copy the last ones, and then the whole rollout need not be read.
	if countTrue(copiedFrom(words, []string{c.lastNoted})) >= phraseWords {
		return false
	}
	c.material.read()
	known := c.material.words
	quoted := inPhrases(words, c.material.has)
	for i := range words {
		echoed[i] = echoed[i] && !quoted[i]
		if !echoed[i] && known[words[i]] && hasDigit(words[i]) {
			return false // a long echo can still have the one id that matters
		}
	}
	maps.DeleteFunc(own, func(word string, _ bool) bool { return known[word] })
	return countTrue(echoed) >= needed && countTrue(quoted) < phraseWords && len(own) <= instructionWords
}

// copiedFrom says for each word whether it belongs to a phrase of a source.
func copiedFrom(words, sources []string) []bool {
	found := map[phrase]bool{}
	for _, p := range phrasesOf(words) {
		found[p] = false
	}
	for _, source := range sources {
		for p := range sourcePhrases(foldnotes.Words(source)) {
			if _, wanted := found[p]; wanted {
				found[p] = true
			}
		}
	}
	return inPhrases(words, func(p phrase) bool { return found[p] })
}

// sourcePhrases walks the phrases that can be copied from a text. A shorter text is one phrase.
func sourcePhrases(words []string) iter.Seq[phrase] {
	return func(yield func(phrase) bool) {
		n := max(1, min(phraseWords, len(words)))
		for rest := words; len(rest) >= n; rest = rest[1:] {
			if !yield(newPhrase(rest[:n])) {
				return
			}
		}
	}
}

// inPhrases says for each word whether it belongs to a phrase that counts.
func inPhrases(words []string, counts func(phrase) bool) []bool {
	copied := make([]bool, len(words))
	for span, p := range phrasesOf(words) {
		if !counts(p) {
			continue
		}
		for i := span.Start; i < span.End; i++ {
			copied[i] = true
		}
	}
	return copied
}

type phrase [phraseWords]string

func newPhrase(words []string) (p phrase) {
	copy(p[:], words)
	return p
}

// phrasesOf walks the phrases of each length, with their places.
func phrasesOf(words []string) iter.Seq2[rollout.Span, phrase] {
	return func(yield func(rollout.Span, phrase) bool) {
		for start := range words {
			for end := start + 1; end <= min(start+phraseWords, len(words)); end++ {
				if !yield(rollout.Span{Start: start, End: end}, newPhrase(words[start:end])) {
					return
				}
			}
		}
	}
}

func countTrue(marks []bool) (n int) {
	for _, marked := range marks {
		if marked {
			n++
		}
	}
	return n
}

func vocabulary(texts []string) map[string]bool {
	all := map[string]bool{}
	for _, text := range texts {
		for _, word := range foldnotes.Words(text) {
			all[word] = true
		}
	}
	return all
}
