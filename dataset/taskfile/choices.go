package taskfile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset/taskfile/internal/rowfile"
	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

// noChoices is the value of [Config.Choices] that adds nothing to prompts.
const noChoices = "none"

var (
	usualChoices = []string{"choices", "options", "answer_choices", "endings"}
	// optionLetter matches the letter that an option begins with: "A. ", "(A)" or "A)".
	optionLetter = lazyregexp.New(`^\(?([A-Za-z])(\s?\)|[.:]\s)`)
	// enumeration matches a prompt that lists options with letters or numbers.
	enumeration = lazyregexp.New(`(?s)\b[Aa][.):\]].*\b[Bb][.):\]]|\b1[.):]\s.*\b[02][.):]\s|\b0[.):]\s.*\b1[.):]\s`)
	// pointsAtOption matches a ground truth that names options by their letters or positions, such as "B" or "2".
	pointsAtOption = lazyregexp.New(`^\W*(([A-Z]{1,4}|[a-z]|\d\d?)\b\W*)+$`)
)

// showChoices adds the options of a multiple-choice question to the last message of the user.
func (r *row) showChoices(messages []rollout.Message, truth gjson.Result) error {
	last := len(messages) - 1
	for last >= 0 && messages[last].Role != rollout.RoleUser {
		last--
	}
	if r.config.Choices == noChoices || last < 0 {
		return nil
	}
	name, options := r.choices()
	if len(options) == 0 {
		return r.checkUnreadableChoices(name, messages, truth)
	}
	r.noteTextOrPosition(options, truth)
	// Options from a column that the user names are always added. Options from any other column are added only if a
	// guess says that the prompt lacks them.
	if r.config.Choices != "" || r.guessToAdd(name, options, messages, truth) {
		messages[last].Content += "\n" + lettered(options)
	}
	return nil
}

// checkUnreadableChoices handles a row in which no options were found. name is the column that should
// have them, or empty.
func (r *row) checkUnreadableChoices(name string, messages []rollout.Message, truth gjson.Result) error {
	if name == "" {
		return nil
	}
	// An empty list is no mistake: a data set can mix open questions with multiple-choice questions.
	v := r.get(name)
	if r.config.Choices != "" && v.Raw != "[]" {
		return r.bad(fmt.Sprintf("%s is %s", name, clip(v.Raw)), "name a column with a list of texts in tasks.choices")
	}
	if v.IsObject() || v.String() == "[]" {
		return nil
	}
	// The value may be options that cannot be read, such as ['cod' ... 'wren'], which NumPy has shortened.
	if !shows(messages, unquoted(v)) && !among(r.template.columns())(name) {
		text := fmt.Sprintf("the prompt does not show %s, which is no list of texts; add {%[1]s} to tasks.columns.prompt, or confirm this with tasks.choices: none", name)
		if optionLetter.MatchString(truth.Str+")") && !enumeration.MatchString(messages[len(messages)-1].Content) {
			r.misread(text, name)
		} else {
			r.note(text)
		}
	}
	return nil
}

// noteTextOrPosition warns of a truth in CSV that can mean two options. Cells have no types, so with the
// options 1 and 2, the truth 1 is the text of the first option or the position of the second.
func (r *row) noteTextOrPosition(options []string, truth gjson.Result) {
	n, err := strconv.Atoi(truth.Str)
	if err == nil && r.kind == rowfile.Cells && n < len(options) && slices.Contains(options, truth.Str) {
		r.note("the truth is read as the text of an option; if it is a position, name its column in tasks.json_columns")
	}
}

// guessToAdd reports whether to add the options of a multiple-choice question to the prompt, although the user has not
// asked for that. It records a warning about the guess.
func (r *row) guessToAdd(name string, options []string, messages []rollout.Message, truth gjson.Result) bool {
	if len(options) < 2 || r.showsOptions(messages, options, truth) {
		return false
	}
	// A user who writes a template decides what the prompt has. And if the truth is "Paris", which is
	// no letter, no position and none of the options, the list is probably about something else.
	truthFits := !truth.Exists() || pointsAtOption.MatchString(truth.String()) || slices.Contains(options, truth.String())
	if r.template != nil || !truthFits {
		text := fmt.Sprintf("the prompt does not show the options in %s; tasks.choices: %[1]s adds them, and none confirms this", name)
		// The model can find the text of an option without the list, but not its letter.
		if pointsAtOption.MatchString(truth.String()) && !slices.Contains(options, truth.String()) {
			r.misread(text, name)
		} else {
			r.note(text)
		}
		return false
	}
	// Without the options, the model could not know that "B" is the answer.
	r.note(fmt.Sprintf("the options in %s are added to the prompt, with the letters A, B and so on; tasks.choices: %[1]s confirms this, and none leaves them out", name))
	return true
}

// choices returns the options of a multiple-choice row and the name of their column. If each option has a column of its
// own, such as A, B and C, it returns the name of the first.
func (r *row) choices() (string, []string) {
	name, v := r.pick(r.config.Choices, usualChoices)
	if options := optionsOf(unquoted(v)); options != nil {
		return name, options
	}
	// No column has a list of options, so each option may have a column of its own. The name of the first such column
	// ends with "a".
	firsts := candidates(r.config.Choices, []string{"A", "option_a", "choice_a", "option A", "opa"})
	first, _ := r.pick("", firsts)
	if first == "" {
		// pick leaves out empty cells, but the first option can be empty in this row.
		if i := slices.IndexFunc(r.written, func(m member) bool { return among(firsts)(m.name) }); i >= 0 {
			first = r.written[i].name
		}
	}
	prefix, ok := strings.CutSuffix(lowerName(first), "a")
	if !ok {
		return name, nil
	}
	options := byLetter(r.columns, prefix)
	if options == nil {
		return name, nil
	}
	// Columns with the bare names a and b are more often the numbers of a sum, as in
	// {"a": 1, "b": 2, "answer": 3}. They count as options only if the truth is a letter.
	_, truth := r.pick(r.config.Columns.Truth, usual.truth)
	guessedBareLetters := r.config.Choices == "" && prefix == ""
	if guessedBareLetters && !optionLetter.MatchString(truth.Str+")") {
		return name, nil
	}
	return first, options
}

// optionsOf reads the options of a multiple-choice question from a list of texts or of objects, an object with such a
// list under "text" as in ARC, or an object with the keys A, B and so on. It returns nil for all other values.
func optionsOf(v gjson.Result) []string {
	if v.IsObject() && !v.Get("text").IsArray() {
		return byLetter(members(v), "")
	}
	if v.IsObject() {
		v = v.Get("text")
	}
	if !v.IsArray() {
		return nil
	}
	var options []string
	for i, item := range v.Array() {
		if item.Type == gjson.JSON {
			item = optionIn(item, string(rune('a'+i)))
			if !item.Exists() || item.Type == gjson.JSON {
				return nil
			}
		}
		options = append(options, item.String())
	}
	return options
}

// optionIn returns the text of an option in the form {"A": text} or {"label": "A", "text": text}. It returns nothing if
// the option has another letter than the given one.
func optionIn(object gjson.Result, letter string) gjson.Result {
	r := row{columns: children(object)}
	// Options get their letters by position. If the first one has the label B, the truth "B" would
	// point to another option than the file means.
	_, label := r.pick("", []string{"label", "key", "letter"})
	if label.Exists() && !sameName(label.String(), letter) {
		return gjson.Result{}
	}
	_, text := r.pick("", []string{letter, "text", "value", "content"})
	return text
}

// byLetter returns the values of the columns prefix+"a", prefix+"b" and so on. A single empty column
// between two others is an empty option, because pandas saves the option "None" as an empty cell.
func byLetter(in []member, prefix string) (options []string) {
	for letter := 'a'; ; letter++ {
		v := findLoosely(in, prefix+string(letter))
		if !v.Exists() && !findLoosely(in, prefix+string(letter+1)).Exists() {
			return options
		}
		options = append(options, v.String())
	}
}

func textsOf(list gjson.Result) (texts []string) {
	for _, item := range list.Array() {
		texts = append(texts, item.String())
	}
	return texts
}

// showsOptions reports whether the messages have all options of a multiple-choice question, in a form that lets the
// model give the ground truth. "Which is larger, 3 or 4?" has both options, but does not say which one is B.
func (r *row) showsOptions(messages []rollout.Message, options []string, truth gjson.Result) bool {
	var all strings.Builder
	for _, m := range messages {
		all.WriteString(m.Content + "\n")
	}
	for _, option := range options {
		if !strings.Contains(all.String(), strings.TrimSpace(optionLetter.ReplaceAllString(option, ""))) {
			return false
		}
	}
	// The prompt must label the options only if the ground truth is a letter or a number, and is not the text of an
	// option.
	needsLabels := pointsAtOption.MatchString(truth.String()) && !slices.Contains(options, truth.Str)
	return r.template != nil || !needsLabels || enumeration.MatchString(all.String())
}

// lettered returns one line for each option, with the letters A, B and so on in front, unless all options already begin
// with their letters.
func lettered(options []string) string {
	lines := make([]string, len(options))
	haveLetters := true
	for i, option := range options {
		letter := string(rune('A' + i%26))
		m := optionLetter.FindStringSubmatch(option)
		lines[i] = letter + ". " + option
		haveLetters = haveLetters && m != nil && strings.EqualFold(m[1], letter)
	}
	if haveLetters {
		lines = options
	}
	return strings.Join(lines, "\n")
}
