package parser

import "strings"

// Reasoning has the markers around reasoning. The zero value is for parsers that read no
// reasoning.
type Reasoning struct {
	Open, Close string
	// bareClose is true if a reply may begin with the closing marker, which means that
	// there is no reasoning.
	bareClose bool
}

// tags are the markers of most models.
var tags = Reasoning{Open: "<think>", Close: "</think>"}

// ReasoningOf returns the markers around the reasoning at the start of a reply. Unlike [Abilities], it also has
// them for gpt-oss, whose reasoning is a message of its own.
func ReasoningOf(p Parser) Reasoning {
	can := p.Abilities()
	if can.dialect != nil && can.dialect.thought.Close != "" {
		return can.dialect.thought
	}
	return can.Reasoning
}

// splitReasoning reads the reasoning at the start of the turn. A later block is content.
// A call inside reasoning does not count; if the reasoning never closes, the call has
// failed.
func (t *turn) splitReasoning(k Reasoning, calls *markers) *fault {
	if k.Close == "" {
		return nil
	}
	if !t.thinking && !t.opensReasoning(k) {
		return nil
	}
	start := t.pos
	if i := strings.Index(t.rest(), k.Close); i >= 0 {
		t.reasoning = t.src[start : start+i]
		t.pos += i + len(k.Close)
		t.body = t.pos
		return nil
	}
	end := len(t.src)
	if at, _ := calls.find(t.src, start); at >= 0 {
		t.reasoning = t.src[start:at]
		t.pos, t.body = at, at
		f := t.malformed(reasonInThought)
		f.to = end
		return f
	}
	t.reasoning = t.src[start:]
	t.pos, t.body = end, end
	f := t.cut()
	f.reason = "the reply ends inside its reasoning"
	return f
}

// opensReasoning reads the opening marker and spaces before it.
func (t *turn) opensReasoning(k Reasoning) bool {
	was := t.pos
	t.skipBlanks()
	if k.bareClose && strings.HasPrefix(t.rest(), k.Close) {
		return true
	}
	if t.take(k.Open) {
		return true
	}
	t.pos = was
	return false
}

// PromptTail is how many ids from the end of a prompt [Thinks] needs.
const PromptTail = 48

// Thinks reports whether a prompt ends inside the reasoning of the coming reply. The text
// of the last [PromptTail] ids is enough.
func Thinks(p Parser, prompt string) bool {
	open := strings.TrimRight(p.Abilities().Reasoning.Open, blanks)
	return open != "" && strings.HasSuffix(strings.TrimRight(prompt, blanks), open)
}
