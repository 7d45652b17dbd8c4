package view

import (
	"html/template"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"focus/cmd/internal/cli/view/worddiff"
	"focus/rollout"
)

// showNotes is the value of `show` in the address of the page that has only the notes of a rollout.
const showNotes = "notes"

// contextBytes is about how much unchanged text stands on each side of a change.
const contextBytes = 30

// shownNote has notes on a page.
type shownNote struct {
	Note
	Summary string
	// Words is the text of the notes, and Changed has the changes with a little text around them.
	Words, Changed []shownWords
	// Link leads to the turn.
	Link string
	// LostWords is that of the fold on the page of all turns.
	LostWords string
}

// shownWords is a [worddiff.Piece] with its first white space apart, so that only words are coloured.
type shownWords struct {
	Space, Text    string
	Added, Dropped bool
}

func wordsOf(kind worddiff.Kind, text string) shownWords {
	words := strings.TrimLeftFunc(text, unicode.IsSpace)
	return shownWords{visible(text[:len(text)-len(words)]), visible(words), kind == worddiff.Added, kind == worddiff.Dropped}
}

func (s *Server) notesPage(w http.ResponseWriter, a *asked, at place) {
	tree, err := at.part.treeRows(int(at.entry().Tree))
	if err != nil {
		s.refuse(w, a.Request, http.StatusInternalServerError, err)
		return
	}
	rows := rowsByRollout(tree)[at.entry().ID]
	notes, err := NotesOf(rows, PlainDecoder(a.tok))
	if err != nil {
		s.refuse(w, a.Request, http.StatusInternalServerError, err)
		return
	}
	p := s.headOf(a, at, rows)
	p.OnlyNotes = true
	p.Colours = []string{""}
	p.Siblings = siblingsOf(at, place{})
	s.search(&p, a, at)
	p.Anchor = ""
	c := talk{why: a.WhyUntrained, tok: a.tok, differs: tokenPlace{-1, -1}, successes: rowsOfSuccesses(at.part, tree), onlyTexts: true}
	steps := c.steps(rows)
	list := items{name: "notes", id: "notes", first: 1, count: len(notes), render: func(i int) (template.HTML, error) {
		shown := showNote(notes[i])
		shown.LostWords = lostWordsOfNote(notes[i], steps)
		shown.Link = p.To(p.This.ID, "show", "", "from", strconv.Itoa(shown.Turn)) + "#t" + strconv.Itoa(shown.Turn)
		return fragment("note", shown)
	}}
	p.Part, err = list.part(a.URL.Query(), partBytes)
	s.renderPart(w, a, "rollout", p, err)
}

// lostWordsOfNote returns the lost words of the fold that has kept some notes. The last turn of that fold has them, and
// need not be the turn of the notes.
func lostWordsOfNote(n Note, steps []step) string {
	first := slices.IndexFunc(steps, func(st step) bool { return st.Number == n.Turn })
	if n.Rejected || first < 0 {
		return ""
	}
	for i := first; i < len(steps) && steps[i].Info.Fold != nil; i++ {
		if f := completed(steps, i).Fold; f != nil && f.Record != nil {
			return f.LostWords()
		}
	}
	return ""
}

// PlainDecoder returns a function that turns ids into text without special tokens. It returns nil if tok is nil.
func PlainDecoder(tok Tokenizer) func([]rollout.TokenID) string {
	if tok == nil {
		return nil
	}
	return func(ids []rollout.TokenID) string {
		return decode(tok, slices.DeleteFunc(slices.Clone(ids), tok.Special))
	}
}

func showNote(n Note) shownNote {
	changes := n.Changes()
	shown := shownNote{Note: n, Summary: n.Summary(changes)}
	isChange := func(p worddiff.Piece) bool { return p.Kind != worddiff.Same }
	if n.Since == 0 || !slices.ContainsFunc(changes, isChange) {
		shown.Words = []shownWords{{Text: visible(n.Text)}}
		return shown
	}
	for i, p := range changes {
		if p.Kind != worddiff.Dropped {
			shown.Words = append(shown.Words, wordsOf(p.Kind, p.Text))
		}
		if p.Kind == worddiff.Same {
			p.Text = nearChanges(p.Text, i, len(changes))
		}
		words := wordsOf(p.Kind, p.Text)
		// The first word of the new notes has no space before it, but here it follows words of the old notes.
		if i == 1 && changes[0].Kind == worddiff.Dropped && words.Space == "" {
			words.Space = " "
		}
		shown.Changed = append(shown.Changed, words)
	}
	return shown
}

// nearChanges returns the ends of an unchanged text that touch a change. The text is piece i of n.
func nearChanges(text string, i, n int) string {
	if len(text) <= 3*contextBytes {
		return text
	}
	var head, tail string
	if i > 0 {
		head = text[:runeStart(text, contextBytes)]
		if end := strings.LastIndexFunc(head, unicode.IsSpace); end > 0 {
			head = head[:end]
		}
		head += " "
	}
	if i < n-1 {
		tail = text[runeStart(text, len(text)-contextBytes):]
		tail = tail[max(0, strings.IndexFunc(tail, unicode.IsSpace)):]
	}
	return head + "…" + tail
}
