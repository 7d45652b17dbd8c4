package notice

import (
	"fmt"
	"strings"
)

// Warning is something that the user should know, although the job can go on.
type Warning struct {
	Code Code   `json:"code"`
	Text string `json:"text"`
	// Subject tells the warnings of one code apart, such as a file, a server or the type of an error.
	Subject string `json:"subject,omitempty"`
}

// Each returns one warning for each text, which is also its subject.
func (c Code) Each(texts ...string) []Warning {
	var all []Warning
	for _, text := range texts {
		all = append(all, Warning{Code: c, Text: text, Subject: text})
	}
	return all
}

// String returns the text with the code at the end of its first line, where a traceback does not hide it.
func (w Warning) String() string {
	first, _, _ := strings.Cut(w.Text, "\n")
	return w.Headline() + w.Text[len(first):]
}

// Headline returns the first line of [Warning.String]. A warning that an earlier release has stored has no code.
func (w Warning) Headline() string {
	first, _, _ := strings.Cut(w.Text, "\n")
	if w.Code == (Code{}) {
		return first
	}
	return fmt.Sprintf("%s [%s]", first, w.Code)
}

// Repeats reports whether two warnings say the same. An equal text is enough, because the lists of
// texts, such as env.Abilities.Warnings, also have those that came with a code.
func (w Warning) Repeats(other Warning) bool {
	return w.Text == other.Text || w.Code == other.Code && w.Code != (Code{}) && w.Subject == other.Subject
}

// Texts returns the texts of warnings, for the fields that are lists of texts.
func Texts(warnings []Warning) []string {
	var texts []string
	for _, w := range warnings {
		texts = append(texts, w.Text)
	}
	return texts
}

// Scrubbed returns warnings without the secrets that scrub hides.
func Scrubbed(warnings []Warning, scrub func(string) string) []Warning {
	var out []Warning
	for _, w := range warnings {
		out = append(out, Warning{Code: w.Code, Text: scrub(w.Text), Subject: scrub(w.Subject)})
	}
	return out
}

// WithoutSubjects returns warnings as users get them in JSON. Subjects may differ in the next release.
func WithoutSubjects(warnings []Warning) []Warning {
	var out []Warning
	for _, w := range warnings {
		out = append(out, Warning{Code: w.Code, Text: w.Text})
	}
	return out
}
