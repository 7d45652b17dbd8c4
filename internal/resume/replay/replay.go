// Package replay has the one rule for "this replay is the same". It compares a text that an environment or a
// program gives when recorded actions are played again with the text that it gave the first time.
//
//  1. Two texts are the [Same] if they are equal without the parts that the job lets differ. The keys env.ignore,
//     tasks.start.ignore and player.volatile name such parts, and each becomes a [Rule].
//  2. Two texts that are not the same are [Similar] if they have the same exit codes and the same words, in any
//     order and apart from numbers and hashes. "3 failed" is similar to "0 failed", and not the same.
//  3. A caller that knows only the texts accepts only the same ones. A caller that has other proof may accept
//     similar ones, and must count them. An agent program has such proof: its files are compared too.
//
// A [Handover] saves a replay: it passes a live session from one expansion to the next.
//
// The package does not play anything, and does not say what follows from a difference.
package replay

import (
	"regexp"
	"slices"
	"strings"

	"focus/internal/turn/content"
	"focus/rollout"
)

// Rule has the patterns for the parts of a text that may differ. The zero value lets nothing differ.
type Rule struct{ ignore []*regexp.Regexp }

// Compile returns the rule that ignores what the regular expressions match. An empty one ignores nothing.
func Compile(patterns ...string) (Rule, error) {
	var r Rule
	for _, pattern := range patterns {
		if pattern == "" {
			continue
		}
		compiled, err := regexp.Compile(pattern)
		if err != nil {
			return Rule{}, err
		}
		r.ignore = append(r.ignore, compiled)
	}
	return r, nil
}

// Ignoring returns the rule that ignores what a pattern matches. The pattern may be nil.
func Ignoring(pattern *regexp.Regexp) Rule {
	if pattern == nil {
		return Rule{}
	}
	return Rule{ignore: []*regexp.Regexp{pattern}}
}

// IsZero reports whether the rule lets nothing differ.
func (r Rule) IsZero() bool { return len(r.ignore) == 0 }

// Mask returns the text with a placeholder for each part that may differ.
func (r Rule) Mask(text, placeholder string) string {
	for _, pattern := range r.ignore {
		text = pattern.ReplaceAllLiteralString(text, placeholder)
	}
	return text
}

// Strip returns the text without the parts that may differ. Two texts are the same if these results are equal.
func (r Rule) Strip(text string) string { return r.Mask(text, "") }

// StripObservations returns a transition that has only the observations and the tools of t, after [Rule.Strip].
func (r Rule) StripObservations(t *rollout.Transition) *rollout.Transition {
	observations := slices.Clone(t.Observations)
	for i := range observations {
		observations[i] = content.MapText(observations[i], r.Strip)
	}
	tools := slices.Clone(t.Tools)
	for i := range tools {
		tools[i].Description = r.Strip(tools[i].Description)
		tools[i].Parameters = []byte(r.Strip(string(tools[i].Parameters)))
	}
	return &rollout.Transition{Observations: observations, Tools: tools}
}

// Verdict says how a replayed text compares with the recorded one.
type Verdict int

const (
	// Same texts are equal without the parts that may differ.
	Same Verdict = iota
	// Similar texts differ only in numbers, hashes, punctuation and the order of their words.
	Similar
	// OtherExitCode says that the texts state different exit codes.
	OtherExitCode
	// OtherWord says that one text has a word more often than the other.
	OtherWord
)

// Compare returns the verdict on two texts. For [OtherExitCode] and [OtherWord], detail says what differs, in a
// form that can follow "a message".
func (r Rule) Compare(recorded, replayed string) (v Verdict, detail string) {
	if recorded == replayed || r.Strip(recorded) == r.Strip(replayed) {
		return Same, ""
	}
	// A blank keeps the words on both sides of an ignored part apart.
	return compareWords(r.Mask(recorded, " "), r.Mask(replayed, " "))
}

// An excerpt has this many bytes before and after the first difference.
const (
	excerptBefore = 20
	excerptAfter  = 60
)

// Excerpts returns the parts of two texts around their first difference, for an error message.
func Excerpts(recorded, replayed string) (want, got string) {
	at := 0
	for at < min(len(recorded), len(replayed)) && recorded[at] == replayed[at] {
		at++
	}
	excerpt := func(text string) string {
		return strings.ToValidUTF8(text[max(0, at-excerptBefore):min(len(text), at+excerptAfter)], "")
	}
	return excerpt(recorded), excerpt(replayed)
}
