package manual

import (
	"fmt"
	"path"
	"regexp"
	"strings"
	"unicode/utf8"
)

var (
	// linkOrCode also matches a code span, so that brackets in code are passed over.
	linkOrCode  = regexp.MustCompile("(!?)\\[((?:[^\\[\\]`]|`[^`\n]*`)*)\\]\\(([^)\\s]+)\\)|`[^`\n]*`")
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// Text returns a page as Markdown in which each link names the command that shows its target. Lines of
// prose are broken at width, unless that is 0. Code blocks stay as they are.
func (m Manual) Text(p Page, width int) string {
	var b strings.Builder
	from := 0
	for _, code := range append(codeBlock.FindAllStringIndex(p.text, -1), []int{len(p.text), len(p.text)}) {
		prose := linkOrCode.ReplaceAllStringFunc(p.text[from:code[0]], func(match string) string { return m.linkText(p, match) })
		for line := range strings.Lines(prose) {
			b.WriteString(wrapped(line, width))
		}
		b.WriteString(p.text[code[0]:code[1]])
		from = code[1]
	}
	return b.String()
}

func (m Manual) linkText(p Page, match string) string {
	parts := linkOrCode.FindStringSubmatch(match)
	label, target := parts[2], parts[3]
	switch {
	case target == "":
		return match
	case parts[1] == "!":
		return "(picture: " + label + ")"
	case strings.Contains(target, "://"):
		return label + " (" + target + ")"
	}
	file, anchor, _ := strings.Cut(target, "#")
	if file == "" {
		file = path.Base(p.file)
	}
	file = path.Join("docs", path.Dir(p.file), file)
	other, ok := m.Find(file)
	if !ok {
		return label + " (" + file + " in the repository)"
	}
	var where []string
	if other.Topic != p.Topic {
		where = append(where, "`focus help "+other.Topic+"`")
	}
	for _, title := range other.headings() {
		if anchorOf(title) == anchor && !strings.EqualFold(title, label) {
			where = append(where, `section "`+title+`"`)
			break
		}
	}
	if len(where) == 0 {
		return label
	}
	return fmt.Sprintf("%s (%s)", label, strings.Join(where, ", "))
}

// anchorOf returns the anchor that GitHub gives a heading.
func anchorOf(title string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}

// wrapped breaks a line between words. A row of a table stays whole.
func wrapped(line string, width int) string {
	if width == 0 || strings.HasPrefix(line, "|") {
		return line
	}
	var b strings.Builder
	column := 0
	for word := range strings.SplitAfterSeq(line, " ") {
		if column > 0 && column+utf8.RuneCountInString(word) > width {
			b.WriteByte('\n')
			column = 0
		}
		b.WriteString(word)
		column += utf8.RuneCountInString(word)
	}
	return b.String()
}
