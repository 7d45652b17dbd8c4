package reward

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
	"focus/internal/turn/content"
)

// ExactConfig sets how texts are compared.
type ExactConfig struct {
	// After is a text that stands before the answer, such as "Answer:". Only what follows
	// its last occurrence is compared, and bold text is the same as other text. Default: the
	// whole reply is compared.
	After string `yaml:"after"`
	// IgnoreCase makes capital and small letters equal. Default false.
	IgnoreCase bool `yaml:"ignore_case"`
}

// Exact returns a reward that is 1 if the reply is the truth, apart from spaces around it, and
// otherwise 0.
func Exact(c ExactConfig) (Reward, error) {
	return each("exact", func(s Sample) Score {
		got := c.compare(s, content.Trim(s.Answer()))
		if c.After == "" || got.Failure != nil || *got.Value == 1 {
			return got
		}
		c := c
		c.After = bold.ReplaceAllString(c.After, "$1")
		return c.compare(s, bold.ReplaceAllString(content.Trim(s.Answer()), "$1"))
	}), nil
}

// bold matches bold text in Markdown.
var bold = lazyregexp.New(`\*\*([^*\n]+)\*\*`)

func (c ExactConfig) compare(s Sample, reply string) Score {
	if c.After != "" {
		at := strings.LastIndex(reply, c.After)
		if at < 0 {
			return compared(s, nil, c.IgnoreCase)
		}
		reply = reply[at+len(c.After):]
	}
	reply = strings.TrimSpace(reply)
	return compared(s, &reply, c.IgnoreCase)
}

// RegexConfig has the pattern of a right reply.
type RegexConfig struct {
	// Pattern is a regular expression in the syntax of Go and RE2, which has no look-around. Without a group, each
	// reply in which it is found is right. With a group named answer, as in `Answer: (?<answer>.*)`, the text of the
	// group in the last match must be the truth. Required.
	Pattern string `yaml:"pattern"`
}

// Validate refuses a pattern that cannot be used.
func (c RegexConfig) Validate() error {
	_, err := c.compile()
	return err
}

func (c RegexConfig) compile() (*regexp.Regexp, error) {
	if c.Pattern == "" {
		return nil, errors.New(`pattern: missing; give a regular expression, such as "Answer: (?<answer>.*)"`)
	}
	p, err := regexp.Compile(c.Pattern)
	if err != nil {
		return nil, fmt.Errorf("pattern: %w", err)
	}
	for _, name := range p.SubexpNames() {
		if name != "" && name != "answer" {
			return nil, fmt.Errorf("pattern: the group %q has no meaning; name it answer, or remove the name", name)
		}
	}
	return p, nil
}

// Regex returns a reward that is 1 if the pattern is found in the reply and its group answer,
// if there is one, is the truth. Otherwise it is 0.
func Regex(c RegexConfig) (Reward, error) {
	p, err := c.compile()
	if err != nil {
		return Reward{}, err
	}
	group := max(0, p.SubexpIndex("answer"))
	return each("regex", func(s Sample) Score {
		var found *string
		if all := p.FindAllStringSubmatch(content.Trim(s.Answer()), -1); len(all) > 0 {
			text := strings.TrimSpace(all[len(all)-1][group])
			found = &text
		}
		if group > 0 {
			return compared(s, found, false)
		}
		v := 0.0
		if found != nil {
			v = 1
		}
		return Score{Value: &v, Extra: object(map[string]*string{"answer": found})}
	}), nil
}

// compared returns 1 if an answer is one of the right ones.
func compared(s Sample, answer *string, ignoreCase bool) Score {
	right, failed := truthValues(s.Task)
	if failed != nil {
		return Score{Failure: failed}
	}
	equal := func(truth json.RawMessage) bool {
		return spells(*answer, truth) || ignoreCase && strings.EqualFold(*answer, textOf(truth))
	}
	if answer != nil {
		if i := slices.IndexFunc(right, equal); i >= 0 {
			return judged(true, answer, textOf(right[i]))
		}
	}
	return judged(false, answer, textOf(right[0]))
}

// shortNumber matches a decimal that is quick to read.
var shortNumber = lazyregexp.New(`^-?(?:0|[1-9]\d{0,99})(?:\.\d{1,100})?(?:[eE][-+]?\d{1,3})?$`)

// spells reports whether a text is a JSON value. A boolean or a number has no one spelling: True is true, and 2 is 2.0.
func spells(text string, value json.RawMessage) bool {
	raw := string(value)
	if raw == "true" || raw == "false" {
		return strings.EqualFold(text, raw)
	}
	if shortNumber.MatchString(raw) && shortNumber.MatchString(text) {
		return parseDecimal(raw).Cmp(parseDecimal(text)) == 0
	}
	return text == textOf(value)
}
