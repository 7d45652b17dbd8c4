package view

import (
	"html/template"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"focus/dataset"
	"focus/rollout"
)

// Tokenizer turns token ids into text.
type Tokenizer interface {
	// Bytes returns the bytes of one id.
	Bytes(id rollout.TokenID) []byte
	// Special reports whether the id is a mark of the chat template.
	Special(id rollout.TokenID) bool
}

// decode returns the text of some ids.
func decode(tok Tokenizer, ids []rollout.TokenID) string {
	var b []byte
	for _, id := range ids {
		b = append(b, tok.Bytes(id)...)
	}
	return string(b)
}

// Colours of tokens.
const (
	colourNone      = "none"
	colourAdvantage = "advantage"
	colourLogprob   = "logprob"
	colourWeight    = "weight"
)

var colours = []string{colourNone, colourAdvantage, colourLogprob, colourWeight}

// steps is the number of classes of colours. The one in the middle has no colour.
const steps = 11

// paint returns the function that gives each token of a row the number of its class.
func paint(colour string, s *dataset.Sample, most credits) func(i int) int {
	middle := (steps - 1) / 2
	scaled := func(values []float32, most float64) func(int) int {
		return func(i int) int {
			if values == nil || most == 0 {
				return middle
			}
			return level(float64(values[i]) / most)
		}
	}
	switch colour {
	case colourAdvantage:
		return scaled(s.Advantages, most.advantage)
	case colourTeacher:
		return disagreement(s)
	case colourWeight:
		return scaled(s.Weights, most.weight)
	case colourLogprob:
		// A token with a probability of 1 has no colour, and one of e^-5 has the strongest.
		return func(i int) int { return level(float64(s.Logprobs[i]) / 5) }
	}
	return func(int) int { return middle }
}

// level returns the class of a number from -1 to 1.
func level(x float64) int {
	middle := float64(steps-1) / 2
	n := int(math.Round(middle + middle*max(-1, min(1, x))))
	if n == int(middle) && math.Abs(x) > 0.01 {
		n += int(math.Copysign(1, x)) // a small number still has a sign
	}
	return n
}

// credits are the largest absolute values, so that all rows of a page have the same scale.
type credits struct{ advantage, weight float64 }

func largest(rows []*dataset.Sample) (out credits) {
	for _, s := range rows {
		for _, v := range s.Advantages {
			out.advantage = max(out.advantage, math.Abs(float64(v)))
		}
		for _, v := range s.Weights {
			out.weight = max(out.weight, math.Abs(float64(v)))
		}
	}
	return out
}

// markup writes the tokens of a row from from to to, each in an element with its colour and its numbers.
// The token at the position mark is marked, and has the id markID unless that is empty.
// All text is escaped.
func markup(tok Tokenizer, s *dataset.Sample, from, to int, class func(int) int, mark int, markID string) template.HTML {
	var b strings.Builder
	b.Grow(48 * (to - from))
	var open []byte // the beginning of a character that ends in a later token
	for i := from; i < to; i++ {
		id := s.TokenIDs[i]
		open = append(open, tok.Bytes(id)...)
		whole := len(open)
		if i+1 < to {
			whole = complete(open)
		}
		b.WriteString(`<i class="`)
		b.WriteString(classes[class(i)])
		if tok.Special(id) {
			b.WriteString(" sp")
		}
		if i == mark {
			b.WriteString(" diff")
			if markID != "" {
				b.WriteString(`" id="` + markID)
			}
		}
		b.WriteString(`" data-v="`)
		b.WriteString(strconv.Itoa(int(id)))
		b.WriteByte(' ')
		b.WriteString(strconv.FormatFloat(float64(s.Logprobs[i])+0, 'g', 3, 32))
		b.WriteString(`">`)
		template.HTMLEscape(&b, []byte(visible(string(open[:whole]))))
		b.WriteString("</i>")
		open = slices.Delete(open, 0, whole)
	}
	return template.HTML(b.String())
}

var classes = func() (out [steps]string) {
	for i := range out {
		out[i] = "c" + strconv.Itoa(i)
	}
	return out
}()

// complete returns how many bytes are left if the last character, which may need more bytes, is left out.
func complete(b []byte) int {
	for back := 1; back <= min(len(b), utf8.UTFMax-1); back++ {
		if c := b[len(b)-back]; utf8.RuneStart(c) {
			if !utf8.FullRune(b[len(b)-back:]) {
				return len(b) - back
			}
			break
		}
	}
	return len(b)
}
