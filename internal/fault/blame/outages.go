package blame

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
)

// Outages changes which errors mean that a service is down, so that they never lead to a reward.
type Outages struct {
	// Add lists more types of exceptions that mean an outage, such as myapi.Unavailable. A type includes its
	// subclasses, except where only a traceback or a text shows the error.
	Add []string `yaml:"add"`
	// Remove lists types that the model can cause, such as requests.ConnectionError in a tool that runs its
	// commands. It comes before `add` and `add_text`.
	Remove []string `yaml:"remove"`
	// AddText is a regular expression for more errors that mean an outage, such as `index is loading`.
	AddText string `yaml:"add_text"`
	// RemoveText is a regular expression for errors that the model can cause. It comes before `add` and `add_text`.
	RemoveText string `yaml:"remove_text"`
}

var typeName = lazyregexp.New(`^[\pL_][\pL\d_]*(\.[\pL_][\pL\d_]*)*$`)

// Validate reports every problem at once.
func (o Outages) Validate() error {
	return errors.Join(
		checkNames("outages.add", o.Add),
		checkNames("outages.remove", o.Remove),
		checkText("outages.add_text", o.AddText),
		checkText("outages.remove_text", o.RemoveText),
	)
}

func checkNames(key string, names []string) error {
	for _, name := range names {
		if !typeName.MatchString(name) {
			return fmt.Errorf("%s: %q is not the name of a type, such as redis.TimeoutError; a text belongs in %s_text", key, name, key)
		}
	}
	return nil
}

// checkText also refuses a slip such as "quota|".
func checkText(key, pattern string) error {
	if matchesAll, _ := regexp.MatchString(pattern, ""); matchesAll && pattern != "" {
		return fmt.Errorf(`%s: %q matches the empty text, and so every error; if you mean that, write "."`, key, pattern)
	}
	return checkPattern(key, pattern)
}

func checkPattern(key, pattern string) error {
	if _, err := regexp.Compile(pattern); err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	return nil
}

// CheckPatterns checks the keys `outage` and `not_outage` of a kind.
func CheckPatterns(outage, notOutage string) error {
	return errors.Join(checkPattern("outage", outage), checkPattern("not_outage", notOutage))
}

// With returns the lists of both.
func (o Outages) With(more Outages) Outages {
	return Outages{
		Add:        slices.Concat(o.Add, more.Add),
		Remove:     slices.Concat(o.Remove, more.Remove),
		AddText:    either(o.AddText, more.AddText),
		RemoveText: either(o.RemoveText, more.RemoveText),
	}
}

// Patterns adds the lists to the keys `outage` and `not_outage` of a kind that gets only the text of an error.
// There a type is found by its name.
func (o Outages) Patterns(outage, notOutage string) (string, string) {
	return either(append(patternsOf(o.Add), o.AddText, outage)...), either(append(patternsOf(o.Remove), o.RemoveText, notOutage)...)
}

// either returns a pattern that matches what one of the patterns matches. Empty ones match nothing.
func either(patterns ...string) string {
	var all []string
	for _, pattern := range patterns {
		if pattern != "" {
			all = append(all, "(?:"+pattern+")")
		}
	}
	return strings.Join(all, "|")
}

func patternsOf(names []string) (all []string) {
	for _, name := range names {
		all = append(all, `\b`+patternOf(name)+`\b`)
	}
	return all
}

// patternOf returns the pattern of a type's name. A package offers the classes of its inner modules, so
// redis.TimeoutError is printed as redis.exceptions.TimeoutError. A name without a module is in any module.
func patternOf(name string) string {
	last := strings.LastIndex(name, ".") + 1
	return regexp.QuoteMeta(name[:last]) + `(?:[\w<>]+\.)*` + regexp.QuoteMeta(name[last:])
}

// lists reports whether an error has one of the types, or a text that the pattern matches.
func lists(names []string, pattern string, e Evidence) bool {
	if slices.ContainsFunc(names, func(name string) bool { return e.is(lazyregexp.New("^" + patternOf(name) + "$")) }) {
		return true
	}
	if pattern == "" {
		return false
	}
	text := e.Text
	if len(e.Types) > 0 {
		text = e.Types[0] + ": " + text
	}
	matches, _ := regexp.MatchString(pattern, text) // a job with an invalid pattern is refused
	return matches
}
