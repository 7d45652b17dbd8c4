package manual

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

var (
	// linkOrCode also matches a code span, so that brackets in code are passed over.
	linkOrCode  = regexp.MustCompile("(!?)\\[((?:[^\\[\\]`]|`[^`\n]*`)*)\\]\\(([^)\\s]+)\\)|`[^`\n]*`")
	table       = regexp.MustCompile(`(?m)^\|.*\|\n\|[-:| ]+\|\n(?:\|.*\|\n)+`)
	tableCell   = regexp.MustCompile(`((?:\\.|[^|\\])*)\|`)
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// Text returns a page as Markdown in which each link names the command that shows its target. Lines of
// prose are broken at width, unless that is 0. A table that is wider becomes a list. Code blocks stay as they are.
func (m Manual) Text(p Page, width int) string {
	var b strings.Builder
	from := 0
	for _, code := range append(codeBlock.FindAllStringIndex(p.text, -1), []int{len(p.text), len(p.text)}) {
		prose := linkOrCode.ReplaceAllStringFunc(p.text[from:code[0]], func(match string) string { return m.linkText(p, match) })
		prose = table.ReplaceAllStringFunc(prose, func(rows string) string { return fitted(rows, width) })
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
		return "(image: " + label + ")"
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

// fitted returns a table as a list if it is wider than width, because a terminal would break its rows inside words.
// The first cell of a row begins an item, and each other cell gets a line with the name of its column.
func fitted(text string, width int) string {
	rows := slices.Collect(strings.Lines(text))
	tooWide := func(row string) bool { return utf8.RuneCountInString(strings.TrimSpace(row)) > width }
	if width == 0 || !slices.ContainsFunc(rows, tooWide) {
		return text
	}
	var b strings.Builder
	columns := cellsOf(rows[0])
	item := ""
	for _, row := range rows[2:] {
		cells := cellsOf(row)
		for i, cell := range cells[:min(len(cells), len(columns))] {
			switch {
			case i == 0:
				item = cmp.Or(cell, item) // an empty first cell means "as above"
				fmt.Fprintf(&b, "- %s\n", item)
			case cell != "":
				fmt.Fprintf(&b, "    %s: %s\n", columns[i], cell)
			}
		}
	}
	return b.String()
}

func cellsOf(row string) (cells []string) {
	for _, m := range tableCell.FindAllStringSubmatch(strings.TrimPrefix(row, "|"), -1) {
		cells = append(cells, strings.ReplaceAll(strings.TrimSpace(m[1]), `\|`, "|"))
	}
	return cells
}

// wrapped breaks a line between words, and indents each part as the first. A row of a table stays whole.
func wrapped(line string, width int) string {
	if width == 0 || strings.HasPrefix(line, "|") {
		return line
	}
	var b strings.Builder
	indent := line[:len(line)-len(strings.TrimLeft(line, " "))]
	column := 0
	for word := range strings.SplitAfterSeq(line, " ") {
		if column > len(indent) && column+utf8.RuneCountInString(word) > width {
			b.WriteString("\n" + indent)
			column = len(indent)
		}
		b.WriteString(word)
		column += utf8.RuneCountInString(word)
	}
	return b.String()
}
