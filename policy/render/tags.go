package render

import (
	"iter"
	"regexp"
	"slices"
	"strings"

	"focus/policy/tokenizer"
	"focus/rollout"
)

// tagSet has the added tokens that get their ids in the text of a task; see [TaskTags]. A nil one has none.
type tagSet struct {
	// isTag has all added tokens, because the longest one at a position counts.
	isTag map[string]bool
	// lengths has the lengths of the tokens by their first byte, the longest first.
	lengths [256][]int
}

// replyTag matches the tags that a model writes within a reply. Some tokenizers call them special, such as [THINK].
var replyTag = regexp.MustCompile(`(?i)^[<\[]/?[\w:]*(think|thought|reason|tool|answer)\w*[>\]]$`)

// newTagSet returns the tokens that are not special, and those that a model writes within a reply, without the
// reserved ones. reasoning has the markers of the model's reasoning.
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

// findTags returns the tags of a template. It reserves what begins or ends a turn, and what stands for a picture.
func (t *Template) findTags() *tagSet {
	open, closing, _ := t.Reasoning() // the choice of a parser reports the error
	reasoning := []string{open, closing}
	reserved := slices.Concat(t.turns.stops, t.pictures.reserved)
	for _, a := range t.turns.ends {
		reserved = append(reserved, a.ID)
	}
	// The headers of turns need not be special: <｜User｜> of DeepSeek is not.
	talk := []rollout.Message{rollout.System(saidSystem), rollout.User(saidUser), asks("", saidReply), rollout.User(saidMore)}
	for _, messages := range [][]rollout.Message{talk, talk[1:2]} {
		out, err := t.render(t.values(t.adapt(messages, nil, nil)), t.limits.noTools, true)
		if err != nil {
			continue // the template may take only one turn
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

// in walks the tags of a text.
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

// first returns the length of the added token at the start of a text, or 1.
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

// appendPlain appends the ranges of a text that are no tags. The text begins at an offset.
func (s *tagSet) appendPlain(plain []tokenizer.Span, text string, offset int) []tokenizer.Span {
	from := 0
	for tag := range s.in(text) {
		plain = append(plain, tokenizer.Span{Start: offset + from, End: offset + tag.Start})
		from = tag.End
	}
	return append(plain, tokenizer.Span{Start: offset + from, End: offset + len(text)})
}

// textsOf returns the texts of a task that have tags. A tool result among its examples is not one of them.
func (s *tagSet) textsOf(messages []rollout.Message) (texts taskTexts) {
	for _, m := range messages {
		if m.Role == rollout.RoleTool {
			continue
		}
		for text := range m.Parts() {
			text = strings.TrimSpace(text) // a program may strip it
			for range s.in(text) {
				texts = append(texts, text)
				break
			}
		}
	}
	return texts
}

// taskTexts has the texts of a task that a prompt has not shown yet. They are known by their content, because an
// environment, a fold or an agent program can put them into messages of its own.
type taskTexts []string

// split cuts the next text of a prompt, which is of the message m. The pieces at odd positions are the task's. It
// returns nil if there are none.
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

// firstIn returns which of the texts comes first in another text, and where. It is -1 if none is in it.
func (left *taskTexts) firstIn(text string) (which, at int) {
	which, at = -1, len(text)
	for i, own := range *left {
		if found := strings.Index(text, own); found >= 0 && found < at {
			which, at = i, found
		}
	}
	return which, at
}
