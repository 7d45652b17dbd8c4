package config

import (
	"errors"
	"fmt"
	"strings"
)

// Problem is one mistake in a job file.
type Problem struct {
	// Path is the key, with dots; empty for the file as a whole.
	Path string
	// Line of the file, from 1. It is 0 if the value is not from the file.
	Line int
	Text string
}

func (p Problem) Error() string {
	var b strings.Builder
	if p.Path != "" {
		b.WriteString(p.Path + ": ")
	}
	b.WriteString(p.Text)
	if p.Line > 0 {
		fmt.Fprintf(&b, " (line %d)", p.Line)
	}
	return b.String()
}

// placed is a problem that [Section.Under] has made from an error.
type placed struct {
	Problem
	found error
}

func (p placed) Unwrap() error { return p.Problem }

// asProblem returns the problem that err itself is.
func asProblem(err error) (Problem, bool) {
	if p, ok := err.(placed); ok {
		return p.Problem, true
	}
	p, ok := err.(Problem)
	return p, ok
}

// Found returns the first error that [Section.Under] has turned into a [Problem], or else err itself.
func Found(err error) error {
	if p, ok := errors.AsType[placed](err); ok {
		return p.found
	}
	return err
}

// Under adds the key of a section to an error that was found after decoding: in the section env,
// "max_ops: 13 is more than 12" becomes "env.max_ops: 13 is more than 12".
func (s Section) Under(err error) error {
	var out []error
	for _, e := range flatten(err) {
		if p, ok := errors.AsType[Problem](e); ok {
			out = append(out, placed{p, Found(e)})
			continue
		}
		text, at := e.Error(), s.path
		if key, rest, ok := strings.Cut(text, ": "); ok && isKey(key) && !s.isCode(key) {
			at, text = join(s.path, key), rest
		}
		out = append(out, placed{Problem{Path: at, Line: s.line(), Text: text}, e})
	}
	return errors.Join(out...)
}

// flatten returns the errors that errors.Join joined.
func flatten(err error) []error {
	if err == nil {
		return nil
	}
	if many, ok := err.(interface{ Unwrap() []error }); ok {
		var out []error
		for _, e := range many.Unwrap() {
			out = append(out, flatten(e)...)
		}
		return out
	}
	return []error{err}
}

// isKey reports whether a word looks like a key.
func isKey(s string) bool {
	return s != "" && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789_.") == ""
}

// isCode reports whether a word is a user's file or module. Their errors begin with that name, which is no key.
func (s Section) isCode(word string) bool {
	return strings.HasSuffix(word, ".py") || word == s.Text("path")
}

func join(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}
