package wire

import (
	"math"
	"slices"
	"strings"
	"unicode/utf8"
)

// This file follows chat/chat_completion_token_logprob.py, responses/response_output_text.py and
// completion_choice.py in openai/types of openai 3.69.1.

// Token is a token with its logprob.
type Token struct {
	// Bytes is the text of the token. It can be a part of a character.
	Bytes []byte
	// Logprob is NaN for the first token of a prompt, which has none.
	Logprob float32
	// Alternatives are the most likely tokens in this place, best first.
	Alternatives []Token
}

func (t Token) text() string { return strings.ToValidUTF8(string(t.Bytes), "\uFFFD") }

// entry returns a token as Chat Completions and Responses list it, without its alternatives.
func (t Token) entry() object {
	bytes := make([]any, len(t.Bytes))
	for i, b := range t.Bytes {
		bytes[i] = int(b)
	}
	return object{"token", t.text(), "logprob", t.Logprob, "bytes", bytes}
}

// listLogprobs returns the tokens of a reply in the form of Chat Completions and Responses.
func listLogprobs(tokens []Token) (list []object) {
	for _, t := range tokens {
		var alternatives []object
		for _, other := range t.Alternatives {
			alternatives = append(alternatives, other.entry())
		}
		list = append(list, append(t.entry(), "top_logprobs", alternatives))
	}
	return list
}

// completionLogprobs returns the tokens of a reply in the form of Completions. An offset counts the characters
// that begin before the token.
func completionLogprobs(tokens []Token) object {
	var texts, logprobs, tops, offsets []any
	offset := 0
	for _, t := range tokens {
		texts = append(texts, t.text())
		offsets = append(offsets, offset)
		for _, b := range t.Bytes {
			if utf8.RuneStart(b) {
				offset++
			}
		}
		if math.IsNaN(float64(t.Logprob)) {
			logprobs = append(logprobs, nil)
			tops = append(tops, nil)
			continue
		}
		logprobs = append(logprobs, t.Logprob)
		tops = append(tops, t.logprobsByText())
	}
	return object{"tokens", texts, "token_logprobs", logprobs, "top_logprobs", tops, "text_offset", offsets}
}

// logprobsByText returns the alternatives of a token and the token itself, which Completions always includes.
// Parts of characters all have the text U+FFFD, and the most likely of them stands for all.
func (t Token) logprobsByText() (byText object) {
	for _, other := range append(slices.Clip(t.Alternatives), t) {
		if text := other.text(); !slices.Contains(byText, any(text)) {
			byText = append(byText, text, other.Logprob)
		}
	}
	return byText
}

// withLogprobs adds logprobs to a content part of a Responses reply, if there are any.
func withLogprobs(part object, logprobs []object) object {
	if logprobs == nil {
		return part
	}
	return append(part, "logprobs", logprobs)
}
