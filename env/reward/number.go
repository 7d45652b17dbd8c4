package reward

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"focus/internal/text/lazyregexp"
	"focus/internal/turn/content"
)

// NumberConfig sets how numbers are compared.
type NumberConfig struct {
	// Tolerance is the largest accepted difference between the two numbers. Default 0: they
	// must be equal, as 0.5, 50% and 1/2 are.
	Tolerance float64 `yaml:"tolerance"`
}

// Validate refuses a tolerance that no difference can have.
func (c NumberConfig) Validate() error {
	if !(c.Tolerance >= 0) || math.IsInf(c.Tolerance, 0) {
		return fmt.Errorf("tolerance: %v, must be a number of at least 0", c.Tolerance)
	}
	return nil
}

// Number returns a reward that is 1 if the reply gives the number of the truth, and otherwise
// 0. The number of a reply stands in its last \boxed{} or after its last ####, whichever comes
// later. In a reply that has neither, it stands in the last sentence such as "the answer is 18",
// and if there is none, it is the last number. The truth may be a number, or a whole
// solution with one of these marks, as in GSM8K.
func Number(c NumberConfig) (Reward, error) {
	if err := c.Validate(); err != nil {
		return Reward{}, err
	}
	// The decimal that the user wrote, and not the nearest binary fraction.
	tolerance, _ := new(big.Rat).SetString(strconv.FormatFloat(c.Tolerance, 'g', -1, 64))
	return each("number", func(s Sample) Score {
		texts, failed := truths(s.Task)
		if failed != nil {
			return Score{Failure: failed}
		}
		got := givenNumber(content.Trim(s.Answer()))
		var first *number
		for _, text := range texts {
			want := truthNumber(text)
			if want == nil && commaNumber.MatchString(text) {
				return Score{Failure: noTruth(s.Task, "the correct answer %.100q is not a number; write a decimal comma as a point, or use the reward exact for a list", text)}
			}
			if want == nil {
				return Score{Failure: noTruth(s.Task, "the correct answer %.100q is not a number; use the reward math for formulas, or exact for texts", text)}
			}
			if got != nil && got.equals(want, tolerance) {
				return judged(true, &got.text, want.text)
			}
			if first == nil {
				first = want
			}
		}
		if got == nil {
			return judged(false, nil, first.text)
		}
		return judged(false, &got.text, first.text)
	}), nil
}

// commaNumber matches a number with a decimal comma, or a list of two.
var commaNumber = lazyregexp.New(`^[-+]?[\d.]+,\d+$`)

// equals compares two numbers. The sign % may be missing on one side, so 50% equals 50 and
// 0.5.
func (n *number) equals(m *number, tolerance *big.Rat) bool {
	near := func(a, b *big.Rat) bool {
		d := new(big.Rat).Sub(a, b)
		return d.Abs(d).Cmp(tolerance) <= 0
	}
	if near(n.value, m.value) {
		return true
	}
	hundredth := func(r *big.Rat) *big.Rat { return new(big.Rat).Mul(r, big.NewRat(1, 100)) }
	return n.percent && !m.percent && near(hundredth(n.value), m.value) ||
		m.percent && !n.percent && near(n.value, hundredth(m.value))
}

// givenNumber returns the number that a reply gives, or nil.
func givenNumber(reply string) *number {
	if n, marked := markedNumber(reply); marked {
		return n
	}
	if n := statedNumber(reply); n != nil {
		return n
	}
	return lastNumber(reply)
}

var (
	// announced matches what stands before a stated number: the answer is, <answer>, "answer":
	announced = lazyregexp.New(`(?i)\banswer(?:` + be + `)?[\s:=*_">]*`)
	// phrase matches the end of the phrase that has the number.
	phrase = lazyregexp.New(`[,;.!?](?:\s|$)|\s\(|<|\s(?:because|since|as|which|for|when|if)\b`)
)

// statedNumber returns the number of the last sentence that names the answer, or nil. A number on
// the next line must be alone there, because it can also begin a list.
func statedNumber(text string) *number {
	found, rest := announced.FindAllStringIndex(text, -1), len(text)
	for _, f := range slices.Backward(found) {
		from, to := f[0], f[1]
		line, _, _ := strings.Cut(text[to:min(to+2*largest, rest)], "\n")
		rest = from // each part of the text is read once
		sameLine := !strings.Contains(text[from:to], "\n")
		if end := phrase.FindStringIndex(line); end != nil && sameLine {
			line = line[:end[0]]
		}
		if n := readNumber(line); n != nil {
			return n
		}
		if n := openingNumber(line); n != nil && sameLine {
			return n
		}
	}
	return nil
}

// truthNumber returns the number of a correct answer, or nil.
func truthNumber(truth string) *number {
	if n, marked := markedNumber(truth); marked {
		return n
	}
	return readNumber(truth)
}

// heading matches the start of a numbered heading, such as "1. Add the two".
var heading = lazyregexp.New(`^[\s*]*\d\d?(?:\.\d)?(?:\.\s|st|nd|rd|th|[\s*-]+\p{Lu}\p{Ll})`)

// markedNumber returns the number after the last mark. It is nil if the last box holds
// something else. The mark #### also begins headings, so without a number it is none.
func markedNumber(text string) (n *number, marked bool) {
	box, from := lastBox(text)
	for at := len(text); ; {
		if at = strings.LastIndex(text[:at], "####"); at < 0 || at < from {
			break
		}
		line, below, _ := strings.Cut(text[at:min(at+3*largest, len(text))], "\n")
		line = strings.TrimLeft(line, "#")
		if n := readNumber(line); n != nil {
			return n, true
		}
		if heading.MatchString(line) && strings.TrimSpace(below) != "" {
			continue
		}
		if n := openingNumber(line); n != nil {
			return n, true
		}
	}
	if from < 0 {
		return nil, false
	}
	return readNumber(box), true
}

// lastBox returns the content of the last \boxed{} that has any, and where it begins; -1 if
// there is none. A box that the end of the text cuts has all that follows.
func lastBox(text string) (content string, at int) {
	const mark = `\boxed{`
	for at = strings.LastIndex(text, mark); at >= 0; at = strings.LastIndex(text[:at], mark) {
		content, depth := text[at+len(mark):], 1
		for i := range len(content) {
			switch content[i] {
			case '{':
				depth++
			case '}':
				depth--
			}
			if depth == 0 {
				content = content[:i]
				break
			}
		}
		if strings.TrimSpace(content) != "" {
			return content, at
		}
	}
	return "", -1
}

// listItem matches the number of a list item.
var listItem = lazyregexp.New(`^\s*\d{1,2}[.)]\s+(\S)`)

// lastNumber returns the last number of a text, or nil.
func lastNumber(text string) *number {
	for text != "" {
		at := strings.LastIndexByte(text, '\n') + 1
		line := plain(listItem.ReplaceAllString(text[at:], "$1"))
		found := numeral.FindAllStringSubmatchIndex(line, -1)
		for _, f := range slices.Backward(found) {
			before, after := end(line[:f[0]]), line[f[1]:]
			if root.MatchString(before) || constant.MatchString(after) {
				return nil // the number is a part of something like 2√3
			}
			if !inName.MatchString(before + line[f[0]:f[0]+1]) {
				if continuesTerm(after) || endsFormula(line[:f[3]]) {
					return nil
				}
				return parseNumber(line, f)
			}
		}
		text = text[:max(at-1, 0)]
	}
	return nil
}
