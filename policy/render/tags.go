package render

import (
	"iter"
	"regexp"
	"slices"
	"strings"

	"focus/policy/tokenizer"
	"focus/rollout"
)

// tagSet has the tags: added tokens, such as <think>, that are encoded as their own ids when a task's text contains
// them. See [TaskTags]. A nil tagSet has none.
type tagSet struct {
	// isTag says for each added token whether it is a tag. It lists all added tokens, because the longest token at a
	// position wins.
	isTag map[string]bool
	// lengths has, for each first byte, the lengths of the added tokens that begin with it, the longest first.
	lengths [256][]int
}

// replyTag matches the tags that a model writes within a reply. Some tokenizers call them special, such as [THINK].
var replyTag = regexp.MustCompile(`(?i)^[<\[]/?[\w:]*(think|thought|reason|tool|answer)\w*[>\]]$`)

// newTagSet returns the added tokens that count as tags: the tokens that are not special, and the tokens that a model
// writes within a reply, except the reserved ones. reasoning has the markers of the model's reasoning.
func newTagSet(added []tokenizer.AddedToken, reserved []rollout.TokenID, reasoning ...string) *tagSet {
	s := &tagSet{isTag: make(map[string]bool, len(added))}
	for _, a := range added {
		if a.Content == "" {
			continue
		}
		s.isTag[a.Content] = (!a.Special || isInReplies(a, reasoning)) && !slices.Contains(reserved, a.ID)
		if lengths := &s.lengths[a.Content[0]]; !slices.Contains(*lengths, len(a.Content)) {
			*lengths = append(*lengths, len(a.Content))
		}
	}
	for _, lengths := range s.lengths {
		slices.Sort(lengths)
		slices.Reverse(lengths)
	}
	return s
}

func isInReplies(a tokenizer.AddedToken, reasoning []string) bool {
	return slices.Contains(reasoning, a.Content) || replyTag.MatchString(a.Content)
}

// findTags returns the added tokens that a task's text may use with this template. It excludes the tokens that begin or
// end a turn, and the placeholders of images.
func (t *Template) findTags() *tagSet {
	open, closing, _ := t.Reasoning() // the error is reported when the parser is chosen
	reasoning := []string{open, closing}
	reserved := slices.Concat(t.turns.stops, t.pictures.reserved)
	for _, a := range t.turns.ends {
		reserved = append(reserved, a.ID)
	}
	// Render a conversation to find the tokens that begin turns, because they need not be special: <｜User｜> of DeepSeek
	// is not.
	talk := []rollout.Message{rollout.System(saidSystem), rollout.User(saidUser), asks("", saidReply), rollout.User(saidMore)}
	for _, messages := range [][]rollout.Message{talk, talk[1:2]} {
		out, err := t.render(t.values(t.adapt(messages, nil, nil)), t.limits.noTools, true)
		if err != nil {
			continue // the template may refuse a conversation with several turns
		}
		for _, id := range t.encode(nil, out, 0, len(out.Text)) {
			if a, ok := t.byID(id); ok && mark.MatchString(a.Content) && !isInReplies(a, reasoning) {
				reserved = append(reserved, id)
			}
		}
		break
	}
	return newTagSet(t.added, reserved, reasoning...)
}

// in iterates over the positions of the tags in a text.
func (s *tagSet) in(text string) iter.Seq[tokenizer.Span] {
	return func(yield func(tokenizer.Span) bool) {
		for at := 0; s != nil && at < len(text); {
			n, isTag := s.first(text[at:])
			if isTag && !yield(tokenizer.Span{Start: at, End: at + n}) {
				return
			}
			at += n
		}
	}
}

// first returns the length of the added token at the start of a text, and whether it is a tag. The length is 1 if there
// is no such token.
func (s *tagSet) first(text string) (n int, isTag bool) {
	for _, n := range s.lengths[text[0]] {
		if n > len(text) {
			continue
		}
		if isTag, isAdded := s.isTag[text[:n]]; isAdded {
			return n, isTag
		}
	}
	return 1, false
}

// appendPlain appends the ranges of a text that lie between its tags. offset is added to each position.
func (s *tagSet) appendPlain(plain []tokenizer.Span, text string, offset int) []tokenizer.Span {
	from := 0
	for tag := range s.in(text) {
		plain = append(plain, tokenizer.Span{Start: offset + from, End: offset + tag.Start})
		from = tag.End
	}
	return append(plain, tokenizer.Span{Start: offset + from, End: offset + len(text)})
}

// textsOf returns the texts in a task's messages that contain tags. It skips tool results, even if they are part of the
// task.
func (s *tagSet) textsOf(messages []rollout.Message) (texts taskTexts) {
	for _, m := range messages {
		if m.Role == rollout.RoleTool {
			continue
		}
		for text := range m.Parts() {
			text = strings.TrimSpace(text) // an agent program may strip the white space
			for range s.in(text) {
				texts = append(texts, text)
				break
			}
		}
	}
	return texts
}

// taskTexts has the texts of a task that contain tags, and that the rendering of a prompt has not met yet. They are
// recognised by their content, because an environment, a fold or an agent program can put them into messages of its
// own.
type taskTexts []string

// split cuts a text of the message m into pieces, of which the ones at odd indexes are texts of the task. It returns
// nil if there are none.
//
// Each text counts once, and only before the first sampled reply. So an observation gains nothing by repeating it.
func (left *taskTexts) split(m *rollout.Message, text string) (pieces []string) {
	if len(m.Sampled) > 0 {
		*left = nil
	}
	if m.Role == rollout.RoleTool {
		return nil
	}
	for {
		i, at := left.firstIn(text)
		if i < 0 {
			break
		}
		own := (*left)[i]
		pieces = append(pieces, text[:at], own)
		text = text[at+len(own):]
		*left = slices.Concat((*left)[:i], (*left)[i+1:])
	}
	if pieces == nil {
		return nil
	}
	return append(pieces, text)
}

// firstIn returns the index of the task's text that occurs first in text, and its position there. The index is -1 if
// none occurs.
func (left *taskTexts) firstIn(text string) (which, at int) {
	which, at = -1, len(text)
	for i, own := range *left {
		if found := strings.Index(text, own); found >= 0 && found < at {
			which, at = i, found
		}
	}
	return which, at
}
