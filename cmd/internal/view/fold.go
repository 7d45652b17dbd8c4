package view

import (
	"slices"
	"strings"

	"focus/dataset"
	"focus/internal/lazyregexp"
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
	// Gone counts the facts that the notes do not have, and Lost those of them that came up again later.
	Gone, Lost int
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
	case s.Info.Volatile != nil && s.Info.Volatile.SubAgent:
		return labelSubAgent
	case f.Issue != "" && !f.Accepted:
		return labelRejected
	case k+1 < len(s.Info.Turns) && s.Info.Turns[k+1].Fold != nil && !s.ReplyGoesOn(k):
		return labelEarlier // such as a call of a tool while the model prepares its notes
	}
	return labelNotes
}

// piece is a part of a record: plain text, a fact that the notes do not have, or a picture.
type piece struct {
	Text, Class string
	Picture     *rollout.Picture
}

// factPattern finds numbers, ids and quoted names.
var factPattern = lazyregexp.New("\"[^\"\\n]{2,60}\"|`[^`\\n]{2,60}`|[\\pL\\pN_]*\\pN[\\pL\\pN_]*(?:[.:/-][\\pL\\pN_]*\\pN[\\pL\\pN_]*)*")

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

// addFold adds to the last step of row i what its fold replaced, and which facts its notes do not have.
func (c *talk) addFold(last *step, all foldedRows, i int) {
	rows, s := all.rows, all.rows[i]
	f := last.Info.Fold
	if f == nil {
		return
	}
	last.Fold = &foldStep{Accepted: f.Accepted, Issue: f.Issue, InPlace: s.Info.Turns[0].Fold == nil}
	last.Fold.SubAgent = s.Info.Volatile != nil && s.Info.Volatile.SubAgent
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
	var after string
	if len(task) > 0 {
		after = c.prompt(task[0])
	}
	last.Fold.show(record, words(after), func(fact string) bool { return all.lastUse()[fact] > i })
}

// lastUses returns the last row of the task whose replies have each fact. The ground truth counts as a row after all.
func (c *talk) lastUses(rows []*dataset.Sample) map[string]int {
	last := map[string]int{}
	for i, s := range rows {
		if isFold(s) {
			continue
		}
		for fact := range words(c.replies(rows[i : i+1])) {
			last[fact] = i
		}
	}
	for fact := range words(string(rows[0].Info.Task.Truth)) {
		last[fact] = len(rows)
	}
	return last
}

// show adds the end of a record. known has the facts of the prompt that follows the fold, and again those that
// come up later.
func (f *foldStep) show(record rollout.Message, known map[string]bool, again func(fact string) bool) {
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
			f.mark(text[skipped:], known, again)
		}
	}
}

// mark adds a text of the record, split at the facts that are not known.
func (f *foldStep) mark(record string, known map[string]bool, again func(fact string) bool) {
	plain := 0
	for _, at := range factPattern.FindAllStringIndex(record, -1) {
		fact := strings.Trim(record[at[0]:at[1]], "\"`")
		if known[fact] {
			continue
		}
		class := "gone"
		f.Gone++
		if again(fact) {
			class = "lost"
			f.Lost++
		}
		f.Record = append(f.Record, piece{Text: visible(record[plain:at[0]])}, piece{Text: visible(record[at[0]:at[1]]), Class: class})
		plain = at[1]
	}
	f.Record = append(f.Record, piece{Text: visible(record[plain:])})
}

func words(text string) map[string]bool {
	out := map[string]bool{}
	for _, w := range factPattern.FindAllString(text, -1) {
		out[strings.Trim(w, "\"`")] = true
	}
	return out
}

// prompt returns the text before the first reply of a row.
func (c *talk) prompt(s *dataset.Sample) string {
	if c.tok != nil {
		return decode(c.tok, s.TokenIDs[:s.PromptLen])
	}
	return string(s.Messages)
}

// replies returns everything that the model wrote in some rows, without folds.
func (c *talk) replies(rows []*dataset.Sample) string {
	var b strings.Builder
	for _, s := range rows {
		if s.Kind == dataset.KindFold {
			continue
		}
		if c.tok == nil {
			b.Write(s.Messages)
			continue
		}
		var ids []rollout.TokenID
		for _, t := range s.Info.Turns {
			if t.Fold == nil {
				ids = append(ids, s.TokenIDs[t.At:t.At+t.N]...)
			}
		}
		b.WriteString(decode(c.tok, ids) + "\n")
	}
	return b.String()
}
