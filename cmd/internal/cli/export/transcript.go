package export

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/dataset"
	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

// Tokenizer gives the text of segments, which a run stores only as ids.
type Tokenizer interface {
	AppendBytes(dst []byte, ids []rollout.TokenID) []byte
	Special(id rollout.TokenID) bool
}

const betweenMessages = "\n\n"

// transcript is the episode of a rollout as plain text.
type transcript struct {
	prompt string
	// edges has the replies and observations that lead to each node.
	edges map[int32][]byte
	// notes are those that edges does not have yet.
	notes []spoken
}

// spoken is a whole reply to the task.
type spoken struct {
	reply
	message rollout.Message
}

// transcriptOf returns nil if the rollout has pictures, or if its rows do not have one conversation with all replies.
func (c *Chosen) transcriptOf(end *node) (*transcript, error) {
	rows := slices.DeleteFunc(end.mainRows(), func(s *dataset.Sample) bool { return s.Kind != dataset.KindTask })
	replies, err := spokenIn(rows)
	if err != nil || len(replies) == 0 || slices.ContainsFunc(replies, spoken.wasTakenBack) {
		return nil, err
	}
	episode, err := episodeOf(end, *rows[len(rows)-1])
	if err != nil || slices.ContainsFunc(episode, hasPictures) {
		return nil, err
	}
	positions := positionsIn(episode, replies)
	if positions == nil {
		return nil, nil
	}
	out := &transcript{prompt: plainText(episode[:positions[0]]...), edges: map[int32][]byte{}}
	out.notes, err = c.notesOf(end)
	if err != nil {
		return nil, err
	}
	for i, r := range replies {
		if err := out.addReply(r, c.choice.Tokenizer); err != nil {
			return nil, err
		}
		// The value of a node is measured after the observations, so they belong to the step that caused them.
		if i+1 < len(replies) {
			at := r.last().Node
			out.edges[at] = fmt.Append(out.edges[at], betweenMessages, plainText(episode[positions[i]+1:positions[i+1]]...), betweenMessages)
		}
	}
	out.addNotesBefore(turnID{node: end.id + 1}) // a limit can end a rollout after its notes
	return out, nil
}

func (t *transcript) addReply(r spoken, tok Tokenizer) error {
	if at := r.segments[0].Node; len(r.segments) == 1 {
		t.addNotesBefore(r.id())
		t.edges[at] = append(t.edges[at], plainText(r.message)...)
		return nil
	}
	if tok == nil {
		return errors.New("--steps: the run stores the segments of a reply as token ids: name its model with --tokenizer")
	}
	for i, s := range r.segments {
		t.addNotesBefore(turnID{s.Node, s.Turn})
		ids := s.ids()
		if i == 0 {
			t.edges[s.Node] = append(t.edges[s.Node], openedReasoning(s.row.TokenIDs[:s.At], tok)...)
		}
		if i > 0 && s.row == r.segments[i-1].row && r.segments[i-1].Action == rollout.ActionTokenChunk {
			before := r.segments[i-1]
			ids = s.row.TokenIDs[before.At+before.N : s.At+s.N] // with what a context manager has appended
		}
		if n := len(ids) - 1; n >= 0 && s.Finish == rollout.FinishStop && tok.Special(ids[n]) {
			ids = ids[:n]
		}
		t.edges[s.Node] = tok.AppendBytes(t.edges[s.Node], ids)
	}
	return nil
}

// openReasoning matches a marker that opens reasoning, with a text after it that has no other marker.
var openReasoning = lazyregexp.New(`(?i)[<\[][\w:|]*(think|thought|reason)[\w:|]*[>\]][^<\[]*$`)

// openedReasoning returns the end of a prompt from the marker that opens the reasoning of its reply, such as
// "<think>\n". The sampled ids lack it. It is empty if the prompt opens none.
func openedReasoning(prompt []rollout.TokenID, tok Tokenizer) string {
	// The header of a reply has a special token. A marker before that belongs to a message.
	for i, id := range slices.Backward(prompt) {
		if !tok.Special(id) {
			continue
		}
		found := openReasoning.FindString(string(tok.AppendBytes(nil, prompt[i:])))
		marker, _, _ := strings.Cut(strings.ToLower(found), "think")
		if strings.HasSuffix(marker, "end_") {
			return "" // such as <|END_THINKING|>
		}
		return found
	}
	return ""
}

// spokenIn returns the replies of the rows of a task, or nil if a row lacks its messages.
func spokenIn(rows []*dataset.Sample) (all []spoken, err error) {
	sequences, err := readReplies(rows)
	for _, s := range sequences {
		if s.messages == nil {
			return nil, nil
		}
		for _, r := range s.replies {
			all = append(all, spoken{r, s.messages[r.position]})
		}
	}
	return all, err
}

// episodeOf returns the messages of a rollout as if nothing had been folded. last is its last row of the task.
func episodeOf(end *node, last dataset.Sample) ([]rollout.Message, error) {
	stored, err := end.lastRow().Episode(end.rows)
	if err != nil {
		return nil, err
	}
	if stored != nil {
		last.Messages = stored
	}
	return last.Conversation()
}

// positionsIn finds the replies in an episode. It returns nil if one is missing, as when a program has dropped it.
func positionsIn(episode []rollout.Message, replies []spoken) []int {
	positions := make([]int, len(replies))
	at := len(episode) - 1
	for i, r := range slices.Backward(replies) {
		for at >= 0 && !r.is(episode[at]) {
			at--
		}
		if at < 0 {
			return nil
		}
		positions[i] = at
		at--
	}
	return positions
}

// is does not compare the reasoning, because most programs do not send it back.
func (r spoken) is(m rollout.Message) bool {
	return isAssistant(m) && (r.wasRewritten() || strings.TrimSpace(m.Content) == strings.TrimSpace(r.message.Content))
}

func hasPictures(m rollout.Message) bool { return len(m.Pictures) > 0 }

// plainText writes messages without a chat template, because a reward model may have another one than the policy.
func plainText(messages ...rollout.Message) string {
	var parts []string
	for _, m := range messages {
		if m.Reasoning != "" {
			parts = append(parts, "<think>\n"+m.Reasoning+"\n</think>")
		}
		if m.Content != "" {
			parts = append(parts, m.Content)
		}
		for _, call := range m.ToolCalls {
			parts = append(parts, fmt.Sprintf("<tool_call>\n{\"name\": %q, \"arguments\": %s}\n</tool_call>", call.Name, call.Arguments))
		}
	}
	return strings.Join(parts, betweenMessages)
}
