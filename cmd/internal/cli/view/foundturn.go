package view

import (
	"encoding/json"
	"slices"
	"strings"

	"focus/dataset"
)

// find marks the turns that the query is about, and chooses the one at which the page opens. That is the first turn
// with a mistake that the query names, or else with a phrase, or else with a lost fact, or else with a fold.
func (c *column) find(q dataset.Query, tok Tokenizer) {
	// A fold without notes has no turn, so the turn beside it stands for it.
	aboutFolds := q.MatchTurn(dataset.TurnInfo{Fold: &dataset.FoldInfo{Accepted: true}})
	for i := range c.Steps {
		st := &c.Steps[i]
		st.Found = q.MatchTurn(st.Info) || aboutFolds && len(st.Rewrites)+len(st.RewritesBefore) > 0
	}
	first := -1
	namesMistake := func(term string) bool { return strings.HasPrefix(term, "call:") || strings.HasPrefix(term, "mistake:") }
	if slices.ContainsFunc(q.Terms, namesMistake) {
		first = slices.IndexFunc(c.Steps, func(st step) bool { return st.Found && st.Info.Failure != nil })
	}
	if first < 0 && len(q.Phrases) > 0 {
		first = c.firstWithPhrase(q.Phrases, tok)
	}
	if first < 0 && q.Lost {
		first = slices.IndexFunc(c.Steps, func(st step) bool { return lostWordsOf(st) != "" })
	}
	if first < 0 {
		first = slices.IndexFunc(c.Steps, func(st step) bool { return st.Found })
	}
	if first >= 0 {
		c.Steps[first].Found, c.Steps[first].FoundFirst = true, true
	}
}

// firstWithPhrase returns the index of the first step that has one of the phrases, or −1.
func (c *column) firstWithPhrase(phrases []string, tok Tokenizer) int {
	var missing missingPhrases
	missing.reset(phrases)
	for i := range c.Steps {
		texts(missing.lookIn).ofStep(completed(c.Steps, i), tok)
		if len(missing.list) < len(phrases) {
			return i
		}
	}
	return -1
}

// lostWordsOf returns what the page prints after "perhaps lost" in a step that is not complete yet.
func lostWordsOf(st step) string {
	if st.Info.Fold == nil {
		return ""
	}
	st.complete(&st)
	return st.lostWords()
}

// lostWords returns what the page prints after "perhaps lost" in a complete step.
func (st *step) lostWords() string {
	if st.Fold == nil {
		return ""
	}
	return st.Fold.LostWords()
}

// PhrasesToMark returns the phrases as JSON, in the form in which the page shows text. find.js marks them.
func (p rolloutPage) PhrasesToMark() (string, error) {
	var shown []string
	for _, phrase := range p.Phrases {
		shown = append(shown, visible(phrase))
	}
	list, err := json.Marshal(shown)
	return string(list), err
}
