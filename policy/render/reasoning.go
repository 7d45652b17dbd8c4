package render

import (
	"fmt"
	"regexp"
	"strings"

	"focus/rollout"
)

// Reasoning returns the markers before and after the model's reasoning. Both are empty if
// the chat template shows no reasoning. It returns an error if the prompt opens the
// reasoning but the closing marker is unknown.
//
// It looks at three things: how the template writes a reply with reasoning, how the
// prompt for a reply ends, and the text of the template.
func (t *Template) Reasoning() (open, closing string, err error) {
	open, closing, err = t.reasoningMarkers()
	if err != nil {
		return "", "", err
	}
	return open, closing, nil
}

// reasoningMarkers is [Template.Reasoning], but returns the opening marker with the error too.
func (t *Template) reasoningMarkers() (open, closing string, err error) {
	user := adapted{rollout.User(saidUser), 0}
	asked, err := t.render(t.values([]adapted{user}), t.limits.noTools, true)
	if err != nil {
		return "", "", nil // the first prompt of the job will return this error
	}
	prompt := strings.TrimSpace(asked.Text)
	reply := func(reasoning, until string) (before, after string, ok bool) {
		out, _ := t.render(t.values([]adapted{user, {asks(reasoning, saidReply), 1}}), t.limits.noTools, false)
		return strings.Cut(out.Text, until)
	}
	if before, after, shown := reply(saidThink, saidThink); shown {
		after, _, shown = strings.Cut(after, saidReply)
		if closing = firstMark(after); shown && closing != "" {
			return t.opening(prompt, strings.TrimSpace(before), closing), closing, nil
		}
	}
	open = lastMark(prompt)
	plain, _, _ := reply("", saidReply)
	isNamed := reasoningName.MatchString(open)
	// A control token with another name is part of the message's header.
	if open == "" || closes(open) || lastMark(plain) == open || !isNamed && strings.Contains(open, "|") {
		open, closing = t.namedMarkers()
		return open, closing, nil
	}
	if closing = t.counterpart(open); !isNamed || closing == "" {
		return open, "", fmt.Errorf("the chat template begins each reply inside a block that %s opens, and does not show which marker closes it", open)
	}
	return open, closing, nil
}

// opening returns the marker before the reasoning. before is the text that the template
// writes in front of the reasoning, and closing is the marker after it.
func (t *Template) opening(prompt, before, closing string) string {
	if own, ok := strings.CutPrefix(before, prompt); ok && own != "" {
		return strings.TrimSpace(own) // the model writes it
	}
	if own, ok := strings.CutPrefix(prompt, before); ok && own != "" && !closes(lastMark(own)) {
		return strings.TrimSpace(own) // the prompt has it, and the history does not
	}
	if open := lastMark(before); open != "" && !closes(open) {
		return open
	}
	return t.counterpart(closing)
}

// named searches the template's text for markers that are named like reasoning. It
// prefers markers that occur in pairs.
func (t *Template) named() (open, closing string) {
	for _, m := range mark.FindAllString(t.text, -1) {
		other := t.counterpart(m)
		if other == "" || !reasoningName.MatchString(m) {
			continue
		}
		pair := [2]string{m, other}
		if closes(m) {
			pair = [2]string{other, m}
		}
		if strings.Contains(t.text, other) {
			return pair[0], pair[1]
		}
		if open == "" {
			open, closing = pair[0], pair[1]
		}
	}
	return open, closing
}

var (
	// mark matches texts that look like markers.
	mark = regexp.MustCompile(`<[^<>\s{}'"]+>|\[[^\[\]\s{}'"]+\]`)
	// reasoningName matches the names of reasoning markers.
	reasoningName = regexp.MustCompile(`(?i)think|thought|reason`)
	closingName   = regexp.MustCompile(`^.\W?/|(?i:end|close|suffix)`)
	ends          = strings.NewReplacer("begin", "end", "start", "end", "open", "close", "prefix", "suffix", "BEGIN", "END", "START", "END")
	begins        = []*strings.Replacer{strings.NewReplacer("end", "begin", "END", "BEGIN"), strings.NewReplacer("end", "start", "END", "START", "close", "open", "suffix", "prefix")}
)

// closes reports whether a marker is named like a closing one.
func closes(mark string) bool { return closingName.MatchString(mark) }

// firstMark returns the closing marker of the reasoning at the start of a text. If the
// first marker is not named like one, it returns the whole text.
func firstMark(text string) string {
	text = strings.TrimSpace(text)
	if at := mark.FindStringIndex(text); at != nil && at[0] == 0 && reasoningName.MatchString(text[:at[1]]) {
		return text[:at[1]]
	}
	return text
}

// lastMark returns the marker at the end of a text; empty if there is none.
func lastMark(text string) string {
	text = strings.TrimSpace(text)
	all := mark.FindAllString(text, -1)
	if len(all) == 0 || !strings.HasSuffix(text, all[len(all)-1]) {
		return ""
	}
	return all[len(all)-1]
}

// counterpart returns the other marker of a pair; empty if it is unknown. A tag such as
// <think> is always closed by </think>.
func (t *Template) counterpart(m string) string {
	others := []string{ends.Replace(m)}
	if closes(m) {
		others = []string{begins[0].Replace(m), begins[1].Replace(m)}
	}
	for _, other := range others {
		if other != m && t.Knows(other) {
			return other
		}
	}
	other := m[:1] + "/" + m[1:]
	if closes(m) {
		other = strings.Replace(m, "/", "", 1)
	}
	if other != m && (!strings.Contains(m, "|") || t.Knows(other)) {
		return other
	}
	return ""
}
