package view

import (
	"slices"
	"strings"
	"sync"
	"unicode"

	"focus/dataset"
	"focus/rollout"
)

// foldedRows has the rows of a rollout in the order of the page, with the rewrites after each.
type foldedRows struct {
	rows     []*dataset.Sample
	rewrites [][]dataset.RewriteInfo
	episode  func() []rollout.Message
	needed   neededWords
	// read has the rows whose messages were read.
	read map[int]readRow
}

func (c *talk) foldedRowsOf(rows []*dataset.Sample) foldedRows {
	return foldedRows{
		rows: rows, rewrites: dataset.RewritesOf(rows), read: map[int]readRow{},
		episode: sync.OnceValue(func() []rollout.Message { return episodeOf(rows) }),
		needed:  neededWordsOf(rows, c.successes, c.tok),
	}
}

// episodeOf returns nil if the rows have no episode that can be read.
func episodeOf(rows []*dataset.Sample) []rollout.Message {
	for _, s := range rows {
		if messages, _ := s.Episode(rows); messages != nil {
			whole := *s
			whole.Messages = messages
			list, _ := whole.Conversation()
			return list
		}
	}
	return nil
}

// record returns what stands beside the notes of row i: the messages that they replaced, or a request that retells
// them. A manager can ask anything, so the replaced messages are never taken from its question.
func (c *talk) record(all foldedRows, i int, f *foldStep) (record rollout.Message, retold bool) {
	s := all.rows[i]
	asked, _ := c.read(all, i).Conversation() // if it cannot be read, there is no request
	// Agent programs and releases before 0.5.0 store neither.
	hasQuestion := isUntrainedFold(s) || s.Info.Volatile != nil && s.Info.Volatile.Fold != nil
	switch {
	case f.InPlace, hasQuestion && !isOneRequest(s, asked):
		list := all.contextBefore(i)
		to := max(0, min(f.To, len(list)))
		return joined(list[max(0, min(f.From, to)):to]), false
	case hasQuestion:
		return asked[1], true
	case c.tok != nil:
		return c.longestStretch(s), true
	case s.Messages != nil:
		return joined(asked), true
	}
	for i > 0 && all.rows[i].Messages == nil {
		i--
	}
	list, _ := all.rows[i].Conversation() // if it cannot be read, there is no record
	return joined(list), false
}

// isOneRequest reports whether a fold begins as the built-in ones do, with an instruction and one message.
func isOneRequest(s *dataset.Sample, asked []rollout.Message) bool {
	return len(asked) > 2 && asked[0].Role == rollout.RoleSystem && s.ReplyPositions(asked)[0] == 2
}

// contextBefore returns the conversation that the fold in row i has rewritten. It returns nil if a later row ends that
// fold, or if another rewrite has moved messages since the last turn of the task.
func (r foldedRows) contextBefore(i int) []rollout.Message {
	if len(r.rewrites[i]) == 0 {
		return nil
	}
	task := i
	for task >= 0 && isFold(r.rows[task]) {
		task--
	}
	if r.movedBetween(task, i) {
		return nil
	}
	past := r.episodeUpTo(i)
	if task < 0 {
		return past
	}
	list, err := r.rows[task].Conversation()
	if err != nil {
		return nil
	}
	// A row ends with its last reply, so only the episode has the answer to that.
	return append(list, past[lastReplyIn(past)+1:]...)
}

// movedBetween reports whether messages were moved after a row of the task, or −1 for the start, and before a fold.
func (r foldedRows) movedBetween(task, fold int) bool {
	for i, rewrites := range r.rewrites {
		for _, rewrite := range rewrites {
			after := i
			if rewrite.Turn == dataset.NoTurn {
				after = -1
			}
			if task <= after && after < fold && rewrite.Effect != "masked" {
				return true
			}
		}
	}
	return false
}

// episodeUpTo returns the episode before the first reply that ends after row i.
func (r foldedRows) episodeUpTo(i int) []rollout.Message {
	past := r.episode()
	for _, s := range r.rows[i+1:] {
		for k, t := range s.Info.Turns {
			if t.Fold == nil && !s.ReplyGoesOn(k) {
				past = past[:max(0, lastReplyIn(past))]
			}
		}
	}
	return past
}

// lastReplyIn returns the position of the assistant's last message, or −1.
func lastReplyIn(list []rollout.Message) int {
	for i, m := range slices.Backward(list) {
		if m.Role == rollout.RoleAssistant {
			return i
		}
	}
	return -1
}

// joined returns the texts, calls and pictures of some messages as one.
func joined(list []rollout.Message) (record rollout.Message) {
	var text strings.Builder
	for _, m := range list {
		for _, p := range m.Pictures {
			p.At += text.Len()
			record.Pictures = append(record.Pictures, p)
		}
		text.WriteString(m.Content + "\n")
		for _, call := range m.ToolCalls {
			text.WriteString(call.Name + " " + string(call.Arguments) + "\n")
		}
	}
	record.Content = text.String()
	return record
}

// longestStretch returns the longest part of a prompt without a mark of the chat template. A picture does not end it.
func (c *talk) longestStretch(s *dataset.Sample) (longest rollout.Message) {
	var text []byte
	var pictures []rollout.PlacedPicture
	endStretch := func() {
		if len(text) > len(longest.Content) {
			longest = rollout.Message{Content: string(text), Pictures: pictures}
		}
		text, pictures = text[:0], nil
	}
	for ids, p := range s.Parts(0, int(s.PromptLen)) {
		if p != nil {
			pictures = append(pictures, rollout.PlacedPicture{Picture: p.Picture(), At: len(text)})
			continue
		}
		for _, id := range ids {
			if c.tok.Special(id) {
				endStretch()
			} else {
				text = append(text, c.tok.Bytes(id)...)
			}
		}
	}
	endStretch()
	// Many templates write the role before the text.
	rest := strings.TrimLeftFunc(strings.TrimPrefix(longest.Content, "user\n"), unicode.IsSpace)
	for i := range longest.Pictures {
		longest.Pictures[i].At -= len(longest.Content) - len(rest)
	}
	longest.Content = strings.TrimSpace(rest)
	return longest
}
