package view

import (
	"slices"
	"strings"

	"focus/dataset"
	"focus/rollout"
)

// foldStep is what a fold replaced. The notes are the reply of the step.
type foldStep struct {
	Accepted bool
	Issue    string
	// InPlace says that the notes continue the row of the task. Failed says that the rollout ended without usable notes.
	InPlace, Failed bool
	// Unchanged says that the manager has left the context as it was.
	Unchanged bool
	// SubAgent says that the row is that of a sub-agent, and has no notes.
	SubAgent bool
	// From and To are the half-open range of the messages that were replaced.
	From, To int
	Record   []piece
	// Retold says that the record is the request for the notes, and not the messages themselves.
	Retold bool
	// Left is the number of KB at the start of the record that are not shown.
	Left int
}

// Replaced counts the messages that the notes have replaced.
func (f *foldStep) Replaced() int { return f.To - f.From }

// The labels of the turns that are no replies to the task.
const (
	labelNotes    = "notes"
	labelRejected = "rejected notes"
	labelEarlier  = "before the notes"
	labelSubAgent = "sub-agent"
)

// labelOf says what the model wrote in turn k of a row. It is empty for a reply to the task.
func labelOf(s *dataset.Sample, k int) string {
	switch f := s.Info.Turns[k].Fold; {
	case f == nil:
		return ""
	case isOfSubAgent(s):
		return labelSubAgent
	case f.Issue != "" && !f.Accepted:
		return labelRejected
	case k+1 < len(s.Info.Turns) && s.Info.Turns[k+1].Fold != nil && !s.ReplyGoesOn(k):
		return labelEarlier // such as a call of a tool while the model prepares its notes
	}
	return labelNotes
}

// piece is a part of a record: plain text, a word that the fold has lost, or a picture.
type piece struct {
	Text string
	// WhyLost says why the rollout may have needed the word. It is empty for plain text.
	WhyLost string
	Picture *rollout.Picture
}

// maxNamedWords is the most lost words that the head of a fold names.
const maxNamedWords = 5

// maxRecord is the most bytes of a record that are shown, from its end.
const maxRecord = 64 << 10

// withFoldMessages returns a row with the messages of its fold. If they cannot be read, the page shows the tokens.
func withFoldMessages(s *dataset.Sample, rows []*dataset.Sample) *dataset.Sample {
	whole, err := s.WithFoldMessages(rows)
	if err != nil {
		return s
	}
	return whole
}

// addRewrites gives each fold of a row to its step.
func addRewrites(steps []step, rewrites []dataset.RewriteInfo) {
	for _, r := range rewrites {
		if r.Turn == dataset.NoTurn {
			steps[0].RewritesBefore = append(steps[0].RewritesBefore, r)
		} else {
			steps[r.Turn].Rewrites = append(steps[r.Turn].Rewrites, r)
		}
	}
}

// onlyMasked reports whether there are folds, and they have left each message at its place.
func onlyMasked(rewrites []dataset.RewriteInfo) bool {
	return len(rewrites) > 0 && !slices.ContainsFunc(rewrites, func(r dataset.RewriteInfo) bool { return r.Effect != "masked" })
}

// addFold adds to the last step of row i what its fold replaced, and which words it has lost.
func (c *talk) addFold(last *step, all foldedRows, i int) {
	rows, s := all.rows, all.rows[i]
	f := last.Info.Fold
	if f == nil {
		return
	}
	last.Fold = &foldStep{Accepted: f.Accepted, Issue: f.Issue, InPlace: s.Info.Turns[0].Fold == nil}
	last.Fold.SubAgent = isOfSubAgent(s)
	last.Fold.Failed = i == len(rows)-1 && s.StopReason == rollout.StopFoldFailed
	task := slices.DeleteFunc(slices.Clone(rows[i+1:]), isFold)
	last.Fold.Unchanged = !f.Accepted && (len(task) > 0 || s.StopReason != rollout.StopFoldFailed)
	if f.Replaced == nil || f.Replaced[0] == f.Replaced[1] && len(task) > 0 && replyBegun(task[0], 0) {
		return
	}
	last.Fold.From, last.Fold.To = f.Replaced[0], f.Replaced[1]
	record, retold := c.record(all, i, last.Fold)
	if record.Content == "" && len(record.Pictures) == 0 {
		return
	}
	last.Fold.Retold = retold
	last.Fold.show(record, c.lostIn(all, i))
}

// show adds the end of a record. whyLost is the result of [talk.lostIn].
func (f *foldStep) show(record rollout.Message, whyLost func(word string) string) {
	skip := runeStart(record.Content, max(0, len(record.Content)-maxRecord))
	f.Left = skip / 1024
	for text, p := range record.Parts() {
		skipped := min(skip, len(text))
		skip -= skipped
		switch {
		case skip > 0:
		case p != nil:
			f.Record = append(f.Record, piece{Picture: p})
		default:
			f.mark(text[skipped:], whyLost)
		}
	}
}

// mark adds a text of the record, split at its lost words.
func (f *foldStep) mark(text string, whyLost func(word string) string) {
	plain := 0
	for start, end := range wordsIn(text) {
		word := text[start:end]
		why := whyLost(strings.ToLower(word))
		if why == "" {
			continue
		}
		f.Record = append(f.Record, piece{Text: visible(text[plain:start])}, piece{Text: visible(word), WhyLost: why})
		plain = end
	}
	f.Record = append(f.Record, piece{Text: visible(text[plain:])})
}

// LostWords names the first lost words of the record, each once. Those of the ground truth come first.
func (f *foldStep) LostWords() string {
	var words []string
	seen := wordSet{}
	for _, why := range []string{inTruth, inSuccess} {
		for _, p := range f.Record {
			if p.WhyLost == why && !seen[strings.ToLower(p.Text)] {
				seen[strings.ToLower(p.Text)] = true
				words = append(words, p.Text)
			}
		}
	}
	if len(words) > maxNamedWords {
		return strings.Join(words[:maxNamedWords], ", ") + " and " + count(len(words)-maxNamedWords) + " more"
	}
	return strings.Join(words, ", ")
}
