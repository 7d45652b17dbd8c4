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
	rows, err := a.Rows(at.part.whole(), at.at)
	if err != nil {
		s.refuse(w, a.Request, http.StatusInternalServerError, err)
		return
	}
	notes, err := NotesOf(rows, PlainDecoder(a.tok))
	if err != nil {
		s.refuse(w, a.Request, http.StatusInternalServerError, err)
		return
	}
	p := s.headOf(a, at, rows)
	p.OnlyNotes = true
	p.Colours = []string{""}
	p.Siblings = siblingsOf(at, place{})
	p.search(a, at)
	p.Anchor = ""
	list := items{name: "notes", id: "notes", first: 1, count: len(notes), render: func(i int) (template.HTML, error) {
		shown := showNote(notes[i])
		shown.Link = p.To(p.This.ID, "show", "", "from", strconv.Itoa(shown.Turn)) + "#t" + strconv.Itoa(shown.Turn)
		return fragment("note", shown)
	}}
	p.Part, err = list.part(a.URL.Query(), partBytes)
	s.renderPart(w, a, "rollout", p, err)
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
		shown.Changed = append(shown.Changed, wordsOf(p.Kind, p.Text))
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
