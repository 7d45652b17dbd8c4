package export

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"slices"

	"focus/dataset"
	"focus/rollout"
)

// example is a row of the file: the first messages of a row of the run.
type example struct {
	*dataset.Sample
	messages []rollout.Message
	// promptLen is the position of the first target. Each message of the assistant from there on is one.
	promptLen int
	// firstReply is that of the [sequence].
	firstReply int
	// original has the stored messages, if the chat template needs others.
	original json.RawMessage
	// steps and pair are set in the forms of these names.
	steps labelledSteps
	pair  preference
}

// examples iterates over the rows that are written. It stops after an error.
func (c *Chosen) examples() iter.Seq2[example, error] {
	switch c.choice.Form {
	case Steps:
		return c.treeExamples(c.stepsOf)
	case Pairs:
		return c.treeExamples(c.pairsOf)
	}
	return c.conversations()
}

func (c *Chosen) conversations() iter.Seq2[example, error] {
	return func(yield func(example, error) bool) {
		var rows []*dataset.Sample
		written := map[turnID]bool{}
		place := 0
		c.WithoutReply = 0 // the rows are read more than once
		isTaken := false
		for s, err := range c.run.Samples() {
			if err != nil {
				yield(example{}, err)
				return
			}
			isTaken = isTaken || c.taken.has(sideOf(place, s))
			if c.taken.has(sideOf(place, s)) && !s.Unused() {
				rows = append(rows, s)
			}
			if !s.IsLastRow {
				continue
			}
			if c.beginsTree.has(side{place: place}) {
				clear(written)
			}
			all, err := c.examplesOf(rows, written)
			if err != nil {
				yield(example{}, err)
				return
			}
			c.WithoutReply += oneIf(isTaken && len(all) == 0 && !slices.ContainsFunc(rows, isOfTask))
			for _, e := range all {
				if !yield(e, nil) {
					return
				}
			}
			rows = nil
			isTaken = false
			place++
		}
	}
}

// examplesOf returns the examples of one rollout, and adds their targets to those that its tree has written.
func (c *Chosen) examplesOf(rows []*dataset.Sample, written map[turnID]bool) (all []example, err error) {
	sequences, err := c.sequencesOf(rows)
	if err != nil {
		return nil, err
	}
	for _, s := range sequences {
		if !c.choice.Truncated && s.replies[len(s.replies)-1].isCut() {
			continue
		}
		end := 0
		for _, r := range s.replies {
			// The loss mask would not do: the rollout that owns a shared reply may be a failure, which is not chosen.
			if written[r.id()] {
				continue
			}
			written[r.id()] = true
			if end == 0 || slices.ContainsFunc(s.messages[end:r.position], c.belongsInPrompt) {
				all = append(all, example{Sample: s.Sample, promptLen: r.position, firstReply: s.firstReply})
			}
			end = r.position + 1
			all[len(all)-1].messages = s.messages[:end]
		}
	}
	for i := range all {
		all[i], err = c.fitted(all[i])
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// belongsInPrompt reports whether a message between two targets cannot be part of a completion. TRL would train a
// message of the assistant there, and it would not find a picture.
func (c *Chosen) belongsInPrompt(m rollout.Message) bool {
	return isAssistant(m) || c.Split && hasPictures(m)
}

func isOfTask(s *dataset.Sample) bool { return s.Kind == dataset.KindTask }

func isAssistant(m rollout.Message) bool { return m.Role == rollout.RoleAssistant }

// sequencesOf returns the rows of a rollout that have targets. One that continues another takes over its replies.
func (c *Chosen) sequencesOf(rows []*dataset.Sample) (all []sequence, err error) {
	var written []*dataset.Sample
	for _, row := range withFoldsApart(rows) {
		row, err = c.withMessages(row, rows)
		if err != nil {
			return nil, err
		}
		if row != nil {
			written = append(written, row)
		}
	}
	read, err := readReplies(written)
	if err != nil {
		return nil, err
	}
	movesText := false
	if c.choice.Template != nil {
		c.addSampledIDs(read)
		movesText = c.choice.Template.MovesText()
	}
	for _, s := range read {
		c.Rewritten = c.Rewritten || slices.ContainsFunc(s.replies, reply.wasRewritten)
		s.replies = slices.DeleteFunc(s.replies, reply.wasRewritten)
		if len(s.replies) == 0 {
			continue
		}
		for i, earlier := range slices.Backward(all) {
			if !movesText && s.continues(earlier) {
				s.replies = slices.Concat(earlier.replies, s.replies)
				all = slices.Delete(all, i, i+1)
			}
		}
		all = append(all, s)
	}
	return all, nil
}

// withFoldsApart makes two rows of each that ends with a fold in place. So the task's conversation is the same with
// and without notes, and cut notes do not make it a cut one. The row of the fold keeps the task turns, as context.
func withFoldsApart(rows []*dataset.Sample) (all []*dataset.Sample) {
	for _, row := range rows {
		at := slices.IndexFunc(row.Info.Turns, func(t dataset.TurnInfo) bool { return t.Fold != nil })
		if row.Kind != dataset.KindTask || at < 0 {
			all = append(all, row)
			continue
		}
		task, fold := *row, *row
		task.Info.Turns = row.Info.Turns[:at]
		fold.Kind = dataset.KindFold
		all = append(all, &task, &fold)
	}
	return all
}

// withMessages returns one of the rows of a rollout with its messages and tools, or nil if it is not written.
func (c *Chosen) withMessages(s *dataset.Sample, rows []*dataset.Sample) (*dataset.Sample, error) {
	if s.Kind == dataset.KindTask {
		return s, nil
	}
	if s.Kind != dataset.KindFold || !c.choice.Notes || !slices.ContainsFunc(s.Info.Turns, isGoodNotes) && !isOfSubAgent(s) {
		return nil, nil
	}
	s, err := s.WithFoldMessages(rows)
	if err == nil && s.Messages == nil {
		return nil, fmt.Errorf("--notes: rollout %s has a fold whose messages are not stored, as in all runs of releases before 0.5.0. "+
			"Leave the flag out, or write the run again from its replies: focus run JOB --reuse %s", s.RolloutID, c.run.Dir)
	}
	return s, err
}

// isGoodNotes is false for notes that were refused, also if the model has then repaired them.
func isGoodNotes(t dataset.TurnInfo) bool {
	return t.Fold != nil && t.Fold.Accepted && t.Fold.Issue == ""
}

func isOfSubAgent(s *dataset.Sample) bool { return s.Info.Volatile != nil && s.Info.Volatile.SubAgent }

// continues reports whether s can stand for an earlier row, because it has that conversation before its own first
// reply. This is so if the chat template writes old replies in another way than they were sampled.
func (s sequence) continues(earlier sequence) bool {
	if s.Agent != earlier.Agent || s.Kind != earlier.Kind || !bytes.Equal(s.Tools, earlier.Tools) {
		return false
	}
	// A template such as Qwen3's drops the reasoning of old replies. Only their own row trains it.
	if slices.ContainsFunc(earlier.replies, func(r reply) bool { return earlier.messages[r.position].Reasoning != "" }) {
		return false
	}
	return len(earlier.messages) <= s.replies[0].position && bytes.HasPrefix(s.Messages, bytes.TrimSuffix(earlier.Messages, []byte("]")))
}

// toolsOf returns the tools as a text, which TRL parses. Readers would merge the schemas of a list.
func (c *Chosen) toolsOf(e example) string { return cmp.Or(string(e.Tools), string(c.Tools), "[]") }
