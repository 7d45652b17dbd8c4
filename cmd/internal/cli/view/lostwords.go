package view

import (
	"iter"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/rollout"
)

// wordSet has words in lower case.
type wordSet map[string]bool

// wordsIn yields the start and the end of each word of a text. A word has letters and digits, and a number keeps its
// decimal point. In a script without spaces, such as Chinese, each character counts as a word.
func wordsIn(text string) iter.Seq2[int, int] {
	return func(yield func(start, end int) bool) {
		for at := 0; at < len(text); {
			r, size := utf8.DecodeRuneInString(text[at:])
			end := at + size
			if isLetterOfSpacedWord(r) {
				end = endOfWord(text, at)
			}
			if (unicode.IsLetter(r) || unicode.IsNumber(r)) && !yield(at, end) {
				return
			}
			// JSON writes a line break as \n, and that n is no part of the next word.
			if r == '\\' && end < len(text) && strings.IndexByte(`nrt\`, text[end]) >= 0 {
				end++
			}
			at = end
		}
	}
}

func isLetterOfSpacedWord(r rune) bool {
	if r >= utf8.RuneSelf && unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Thai) {
		return false
	}
	return unicode.IsLetter(r) || unicode.IsNumber(r)
}

func endOfWord(text string, start int) int {
	isDigit := func(at int) bool { return at < len(text) && '0' <= text[at] && text[at] <= '9' }
	for i, r := range text[start:] {
		at := start + i
		isDecimalPoint := r == '.' && isDigit(at-1) && isDigit(at+1)
		if !isLetterOfSpacedWord(r) && !unicode.IsMark(r) && !isDecimalPoint {
			return at
		}
	}
	return len(text)
}

func (set wordSet) addText(text string) {
	for start, end := range wordsIn(text) {
		set[strings.ToLower(text[start:end])] = true
	}
}

// addValues adds the words of all texts and numbers in a JSON value, without its keys.
func (set wordSet) addValues(value gjson.Result) {
	switch value.Type {
	case gjson.String:
		set.addText(value.Str)
	case gjson.Number:
		set.addText(value.Raw)
	case gjson.JSON:
		for _, inner := range value.ForEach {
			set.addValues(inner)
		}
	}
}

// The reasons to think that a rollout needed a word, as the page shows them.
const (
	inTruth   = "the ground truth has this word"
	inSuccess = "the notes of a successful rollout have this word"
)

// fillers are in nearly all notes in English, so they say nothing about why a rollout has succeeded.
var fillers = strings.Fields("an and are as at be by for from has have in is it its of on or that the this to was were with")

// neededWords says which words a rollout may need after a fold. It reads its sources when they are first asked for.
type neededWords struct {
	truth func() wordSet
	// notes has the kept notes of each rollout of the tree that has succeeded. It is empty for such a rollout itself.
	notes func() [][]string
}

// neededWordsOf returns the needed words of the rollout with the rows mine. successes has the rows of each success.
func neededWordsOf(mine []*dataset.Sample, successes [][]*dataset.Sample, tok Tokenizer) neededWords {
	readTruth := func() wordSet {
		set := wordSet{}
		set.addValues(gjson.ParseBytes(mine[0].Info.Task.Truth))
		return set
	}
	readNotes := func() (all [][]string) {
		for _, rows := range successes {
			if rows[0].RolloutID == mine[0].RolloutID {
				return nil // it has succeeded without the words that only other notes have
			}
			if notes := keptTexts(rows, PlainDecoder(tok)); len(notes) > 0 {
				all = append(all, notes)
			}
		}
		return all
	}
	return neededWords{truth: sync.OnceValue(readTruth), notes: sync.OnceValue(readNotes)}
}

// rowsOfSuccesses returns the rows of each successful rollout of a tree. rows has all rows of that tree.
func rowsOfSuccesses(part *packed, rows []*dataset.Sample) (successes [][]*dataset.Sample) {
	byID := rowsByRollout(rows)
	for _, e := range part.entries() {
		if own := byID[e.ID]; own != nil && e.Success() {
			successes = append(successes, own)
		}
	}
	return successes
}

func rowsByRollout(rows []*dataset.Sample) map[rollout.RolloutID][]*dataset.Sample {
	byID := map[rollout.RolloutID][]*dataset.Sample{}
	for _, s := range rows {
		byID[s.RolloutID] = append(byID[s.RolloutID], s)
	}
	return byID
}

// afterFold returns a function that says why a word in lower case is needed after a fold, or "". Folds count from 0.
//
// Of a success it reads only the notes of the same fold and the last notes. The notes of a hundred folds together have
// nearly every word.
func (n neededWords) afterFold(fold int) func(word string) string {
	noted := wordSet{}
	for _, notes := range n.notes() {
		if fold < len(notes) {
			noted.addText(notes[fold])
		}
		noted.addText(notes[len(notes)-1])
	}
	return func(word string) string {
		switch {
		case n.truth()[word]:
			return inTruth
		case noted[word] && !slices.Contains(fillers, word):
			return inSuccess
		}
		return ""
	}
}

// lostIn returns a function that says why a word in lower case counts as lost in the fold of row i, or "". A word is
// lost if it is needed and the agent's next prompt does not have it.
func (c *talk) lostIn(all foldedRows, i int) func(word string) string {
	none := func(string) string { return "" }
	if c.withoutLost {
		return none
	}
	kept, known := c.wordsOfNextPrompt(all, i)
	if !known {
		return none
	}
	whyNeeded := all.needed.afterFold(keptFoldsIn(all.rows[:i]))
	return func(word string) string {
		if kept[word] {
			return ""
		}
		return whyNeeded(word)
	}
}

// keptFoldsIn counts the rows that end with accepted notes.
func keptFoldsIn(rows []*dataset.Sample) (n int) {
	for _, s := range rows {
		if len(s.Info.Turns) == 0 {
			continue
		}
		if f := s.Info.Turns[len(s.Info.Turns)-1].Fold; f != nil && f.Accepted {
			n++
		}
	}
	return n
}

// wordsOfNextPrompt returns the words that the agent of row i reads at its next turn of the task. known is false if
// there is no such turn, or if its prompt cannot be read.
func (c *talk) wordsOfNextPrompt(all foldedRows, i int) (set wordSet, known bool) {
	goesOn := func(s *dataset.Sample) bool {
		return len(s.Info.Turns) > 0 && !isFold(s) && s.Agent == all.rows[i].Agent
	}
	later := all.rows[i+1:]
	at := slices.IndexFunc(later, goesOn)
	if at < 0 {
		return nil, false
	}
	next := later[at]
	set = wordSet{}
	if c.tok != nil {
		set.addText(decode(c.tok, next.TokenIDs[:next.Info.Turns[0].At]))
		return set, true
	}
	reply := c.read(all, i+1+at).asked[0]
	if reply < 0 {
		return nil, false
	}
	if replyBegun(next, 0) {
		reply++ // the prompt has the beginning of this message
	}
	for _, m := range gjson.ParseBytes(next.Messages).Array()[:reply] {
		set.addValues(m)
	}
	return set, true
}
