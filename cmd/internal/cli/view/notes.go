package view

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"focus/cmd/internal/cli/view/worddiff"
	"focus/dataset"
	"focus/rollout"
)

// Note is what the model has written in one fold.
type Note struct {
	// Number counts the notes of the rollout from 1, with the rejected ones.
	Number int
	// Turn is the number of the turn on the page of the rollout, or 0 if it is not known.
	Turn int
	Text string
	// Unknown says that only the tokens of the notes are stored, and that there is no tokenizer.
	Unknown bool
	// Rejected says that the rollout has not gone on with these notes. Issue says what was wrong with them.
	Rejected bool
	Issue    string
	// Truncated says that a token limit has ended the notes.
	Truncated bool
	// Since is the number of the last kept notes before these, or 0.
	Since int

	sinceText string
}

// Changes compares the notes with the last kept ones. In the first notes, all words are added.
func (n Note) Changes() []worddiff.Piece {
	if n.Unknown {
		return nil
	}
	return worddiff.Between(n.sinceText, n.Text)
}

// Summary says in a few words how the notes have changed. changes is the result of [Note.Changes].
func (n Note) Summary(changes []worddiff.Piece) string {
	words := map[worddiff.Kind]int{}
	for _, p := range changes {
		words[p.Kind] += p.Words
	}
	added, dropped := words[worddiff.Added], words[worddiff.Dropped]
	switch {
	case n.Unknown:
		return "the text is not known without the tokenizer"
	case n.Since == 0:
		return plural(added, "word")
	case added+dropped == 0:
		return fmt.Sprint("the same words as in notes ", n.Since)
	}
	return fmt.Sprintf("%s added and %s dropped since notes %d", plural(added, "word"), count(dropped), n.Since)
}

// NotesOf returns the notes of a rollout in the order of time. Those that are not rejected are the notes of its
// episode. decode turns ids into text without special tokens, and can be nil. Rejected notes need it.
func NotesOf(rows []*dataset.Sample, decode func([]rollout.TokenID) string) ([]Note, error) {
	replies, err := foldReplies(rows, decode)
	if err != nil {
		return nil, err
	}
	texts, stored, err := notesOfEpisode(rows)
	if err != nil {
		return nil, err
	}
	var kept []Note
	if stored {
		kept = placeNotes(texts, replies)
	} else {
		kept = lastOfEachFold(replies)
	}
	return numberNotes(withRejected(kept, replies)), nil
}

// notesOfEpisode returns the notes of a rollout's episode. stored is false if the run stores no episodes.
func notesOfEpisode(rows []*dataset.Sample) (texts []string, stored bool, err error) {
	v := rows[len(rows)-1].Info.Volatile
	if v == nil || v.Outline == nil {
		return nil, false, nil
	}
	var outline struct{ Notes []string }
	if err := json.Unmarshal(v.Outline, &outline); err != nil {
		return nil, false, fmt.Errorf("read info.volatile.outline of rollout %s: %w", rows[0].RolloutID, err)
	}
	return outline.Notes, true, nil
}

// keptTexts returns the texts of the notes that a rollout has gone on with. It returns nil if they cannot be read.
func keptTexts(rows []*dataset.Sample, decode func([]rollout.TokenID) string) []string {
	texts, stored, _ := notesOfEpisode(rows) // the page of these notes shows the error
	if stored {
		return texts
	}
	replies, _ := foldReplies(rows, decode)
	for _, n := range lastOfEachFold(replies) {
		texts = append(texts, n.Text)
	}
	return texts
}

// foldReply is a reply that the model has written in a fold. It need not be the notes.
type foldReply struct {
	Note
	fold     foldID
	accepted bool
}

// foldID tells the folds of a rollout apart, because each ends a version of an agent's context.
type foldID struct {
	agent   string
	version int32
}

// foldReplies returns the replies of all folds in the order of time.
func foldReplies(rows []*dataset.Sample, decode func([]rollout.TokenID) string) (all []foldReply, err error) {
	numbers := turnNumbers(rows)
	for _, stored := range rows {
		if !hasFoldTurns(stored) {
			continue
		}
		s, err := stored.WithFoldMessages(rows)
		if err != nil {
			return nil, err
		}
		list, _ := s.Conversation() // if it cannot be read, no reply has a position
		positions := s.ReplyPositions(list)
		for k, t := range s.Info.Turns {
			if t.Fold == nil || s.ReplyGoesOn(k) {
				continue
			}
			r := foldReply{fold: foldID{s.Agent, versionOf(s, t)}, accepted: t.Fold.Accepted,
				Turn:      numbers[turnPlace{t.Node, t.Turn}],
				Issue:     t.Fold.Issue,
				Truncated: t.Finish == rollout.FinishLength}
			// A manager can fail a fold without naming an issue.
			if s.StopReason == rollout.StopFoldFailed && !r.accepted && r.Turn == int(s.GivenTurns)+len(numbers) {
				r.Issue = cmp.Or(r.Issue, "the fold failed")
			}
			switch {
			case positions[k] >= 0:
				r.Text = list[positions[k]].Content
			case decode != nil:
				r.Text = decode(s.TokenIDs[t.At : t.At+t.N])
			default:
				r.Unknown = true
			}
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b foldReply) int { return a.Turn - b.Turn })
	return all, nil
}

// hasFoldTurns reports whether a row has turns of a fold. Those of a sub-agent do not count.
func hasFoldTurns(s *dataset.Sample) bool {
	return !isOfSubAgent(s) && slices.ContainsFunc(s.Info.Turns, func(t dataset.TurnInfo) bool { return t.Fold != nil })
}

// versionOf returns the context version of a turn.
func versionOf(s *dataset.Sample, t dataset.TurnInfo) (version int32) {
	for _, span := range s.Spans {
		if int(span.Start) < t.At+t.N {
			version = span.ContextVersion
		}
	}
	return version
}

// placeNotes finds the turn of each of the notes. The rows store no mark on it, so it is in the next fold with that text.
func placeNotes(texts []string, replies []foldReply) (kept []Note) {
	for _, text := range texts {
		hasText := func(r foldReply) bool { return !r.Unknown && r.Text == text && (r.accepted || r.Issue == "") }
		at := slices.IndexFunc(replies, hasText)
		if at < 0 {
			kept = append(kept, Note{Text: text})
			continue
		}
		// If a fold has sampled the same text twice, the agent has kept the later reply.
		found := replies[at]
		for ; at < len(replies) && replies[at].fold == found.fold; at++ {
			if hasText(replies[at]) {
				found = replies[at]
			}
		}
		kept = append(kept, found.Note)
		replies = replies[at:]
	}
	return kept
}

// lastOfEachFold returns the notes of a run that stores no episodes, as releases before 0.6.0 have read them.
func lastOfEachFold(replies []foldReply) (kept []Note) {
	var last foldID
	for _, r := range replies {
		if !r.accepted {
			continue
		}
		if len(kept) > 0 && r.fold == last {
			kept = kept[:len(kept)-1]
		}
		kept = append(kept, r.Note)
		last = r.fold
	}
	return kept
}

// withRejected adds each reply that has an issue and was not kept.
func withRejected(kept []Note, replies []foldReply) (all []Note) {
	for _, r := range replies {
		isKept := false
		for len(kept) > 0 && kept[0].Turn <= r.Turn {
			isKept = isKept || kept[0].Turn == r.Turn
			all = append(all, kept[0])
			kept = kept[1:]
		}
		if r.Issue != "" && !isKept {
			r.Rejected = true
			all = append(all, r.Note)
		}
	}
	return append(all, kept...)
}

// numberNotes gives each of the notes its number, and the notes with which it is compared.
func numberNotes(all []Note) []Note {
	var last Note
	for i := range all {
		n := &all[i]
		n.Number = i + 1
		n.Since, n.sinceText = last.Number, last.Text
		if !n.Rejected && !n.Unknown {
			last = *n
		}
	}
	return all
}
