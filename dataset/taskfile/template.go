package taskfile

import (
	"fmt"
	"math"
	"strings"

	"focus/dataset/taskfile/internal/jsontext"
	"focus/dataset/taskfile/internal/rowfile"
	"focus/internal/text/lazyregexp"
	"focus/internal/text/pyjson"

	"github.com/tidwall/gjson"
)

var (
	// column matches the name of a column in braces, and its form.
	column = lazyregexp.New(`\{([\pL_][\pL\w. -]*)(?::(plain|json|lines|letters))?\}`)
	// plainName matches the names that must be columns. Others can be words in braces.
	plainName = lazyregexp.New(`^[\w.]+$`)
	// latexCommand matches the text before an argument, as in \boxed{x} and \frac{a}{b}. One
	// letter is no command: \n stays as it is in YAML without double quotes.
	latexCommand = lazyregexp.New(`\\[A-Za-z]{2,}(\{[^{}]*\})*$`)
)

// withLaTeX restores commands such as \boxed and \frac in the value of a key. Between double quotes,
// YAML and Python take their first two characters for a control character, which no prompt means.
func (s *Set) withLaTeX(key, text string) string {
	meant := strings.NewReplacer("\b", `\b`, "\frac", `\frac`, "\fbox", `\fbox`, "\text{", `\text{`).Replace(text)
	if meant != text {
		s.notes.add(key, `a control character is read as the beginning of a LaTeX command; between double quotes, write each command with two backslashes, as in \\boxed`)
	}
	return meant
}

// template is a prompt with columns in braces.
type template []piece

// piece is a part of a template as it is written. It is plain text if it has no column.
type piece struct {
	text, column, form string
	// argument says that the braces belong to a LaTeX command, and doubled that they are inside
	// another pair.
	argument, doubled bool
}

// parseTemplate returns nil for a text without columns.
func parseTemplate(text string) (t template) {
	end := 0
	for _, at := range column.FindAllStringIndex(text, -1) {
		before, m := text[:at[0]], column.FindStringSubmatch(text[at[0]:])
		t = append(t, piece{text: before[end:]}, piece{
			text: m[0], column: m[1], form: m[2], argument: latexCommand.MatchString(before),
			doubled: strings.HasSuffix(before, "{") && strings.HasPrefix(text[at[1]:], "}"),
		})
		end = at[1]
	}
	if t == nil {
		return nil
	}
	return append(t, piece{text: text[end:]})
}

func (t template) columns() (names []string) {
	for _, p := range t {
		if p.column != "" && !p.argument {
			names = append(names, p.column)
		}
	}
	return names
}

// fill replaces the columns in the template by their values. truth is the column of the truth.
func (r *row) fill(truth string) (string, error) {
	var b strings.Builder
	var missing []string
	for _, p := range r.template {
		if p.column == "" || p.argument && p.form == "" {
			b.WriteString(p.text)
			continue
		}
		v := r.get(p.column)
		inRow := findLoosely(r.written, p.column)
		if isBlank(r.kind, inRow.Raw) {
			v = inRow
		}
		tells := p.form == "" && (sameName(p.column, truth) || strings.HasPrefix(truth, p.column+".") || among(usual.truth)(p.column))
		switch {
		case p.doubled && (tells || !v.Exists() && !inRow.Exists()):
			b.WriteString(p.column) // {{answer}} is how Python writes {answer}
		case !v.Exists() && !inRow.Exists() && p.form == "" && !plainName.MatchString(p.column):
			r.note(fmt.Sprintf("%s in tasks.columns.prompt is no column, so it stays as it is", p.text))
			b.WriteString(p.text)
		case !v.Exists():
			missing = append(missing, p.text)
		case tells:
			r.noteTruthShown(p.column, truth, b.String())
			fallthrough
		default:
			b.WriteString(r.format(p, v))
		}
	}
	if missing != nil {
		return "", r.bad("the row has no "+strings.Join(missing, ", "), "name the columns as the file does in tasks.columns.prompt, and double the braces that are text")
	}
	return b.String(), nil
}

// announcesAnswer matches a text after which the answer follows.
var announcesAnswer = lazyregexp.New(`(?i)(answer|####)(\s+is)?\W*$`)

// noteTruthShown reports that a template shows a column with the name of a ground truth, after the text before.
func (r *row) noteTruthShown(column, truth, before string) {
	text := fmt.Sprintf("the prompt shows the model the truth column %s; in tasks.columns.prompt, write {{%[1]s}} for the word in braces, or {%[1]s:plain} if this is meant", column)
	// In "Reach {target} with {nums}" the truth is a part of the question. So is a solution that the model must check,
	// if the job names another column as the truth.
	isOther := r.config.Columns.Truth != "" && !sameName(column, truth) && !strings.HasPrefix(truth, column+".")
	if (sameName(column, "target") || isOther) && !announcesAnswer.MatchString(before) {
		r.note(text)
		return
	}
	r.misread(text)
}

// format returns a value in the form that a piece asks for. Without one, the entries of a list
// become lines with the letters A, B and so on, as in questions with several choices.
func (r *row) format(p piece, v gjson.Result) string {
	if p.form == "" {
		if marks := r.markOfColumn(p.column); marks != "" {
			return marks
		}
	}
	isChoices := among(usualChoices)(strings.TrimSuffix(p.column, ".text"))
	if list := unquoted(v); r.kind == rowfile.Cells && list.Type == gjson.JSON && (isChoices || p.form != "") {
		v = list
	}
	switch {
	case p.form == "json":
		return jsontext.Spaced(v.Raw)
	case v.IsObject() && (p.form == "letters" || p.form == "" && isChoices) && optionsOf(v) != nil:
		return lettered(optionsOf(v))
	case math.IsInf(v.Num, 0):
		return pyjson.FloatRepr(v.Num)
	case !v.IsArray():
		return v.String()
	case p.form == "plain":
		return strings.Join(textsOf(v), ", ")
	case p.form == "lines":
		return strings.Join(textsOf(v), "\n")
	case p.form == "" && !isChoices:
		r.note(fmt.Sprintf("the entries of %s get the letters A, B and so on; in tasks.columns.prompt, write {%[1]s:plain}, {%[1]s:json} or {%[1]s:lines} for a plain list, or {%[1]s:letters}", p.column))
	}
	return lettered(textsOf(v))
}
