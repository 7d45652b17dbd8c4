package taskfile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

var (
	// materialColumn matches the usual names of columns that hold a question, or the material that it is about.
	materialColumn = lazyregexp.New(`^((passage|context|article|paragraph|document|sentence|table|fact)s?_?\d?|(starter_|source_|input_|buggy_)?code|` +
		`(passage|context|article|document|input)_text|ctxs?|story|text|body|premise|hypothesis|background|scenario|dialogue|transcript|abstract|evidence|schema|` +
		`question|problem|instruction|input|query)$`)
	// optionColumn matches the name of a column that holds one option of a multiple-choice question, such as choice_a.
	optionColumn = lazyregexp.New(`^(choice|option|opt|ending|answer|ans|sol|solution|candidate|alternative|distractor|(incorrect|wrong)[ _]answer)[ _-]?(\d\d?|[a-j])$`)
)

// noteUnseen reports columns that a guessed prompt seems to need, and that the model does not get.
func (r *row) noteUnseen(messages []rollout.Message, from Columns) {
	if r.config.Columns.Prompt != "" || len(messages) == 0 {
		return
	}
	// In {"passage": …, "question": …} the guessed prompt is the question alone, which nobody can answer.
	used := among(heads([]string{from.Prompt, from.System, from.Truth, from.ID}))
	var names, parts, lacking []string
	for _, m := range r.columns {
		name := lowerName(m.name)
		needed := materialColumn.MatchString(name) || r.config.Choices != noChoices && optionColumn.MatchString(name)
		// In a code task, the column "code" is the solution, which the model must not see.
		solution := r.config.Code && name == "code"
		if needed && !solution && !used(name) && !shows(messages, m.value) {
			names = append(names, m.name)
			parts = append(parts, "{"+m.name+"}")
			if isLacking(m, messages, from) {
				lacking = append(lacking, strings.Clone(m.name))
			}
		}
	}
	if names == nil {
		return
	}
	text := fmt.Sprintf(`the model does not see %s; show what it needs in tasks.columns.prompt, as in "{%s}\n%s", or confirm this with tasks.columns.prompt: %[2]s`,
		listed(names), from.Prompt, strings.Join(parts, `\n`))
	if lacking == nil {
		r.note(text)
		return
	}
	r.misread(text, lacking...)
}

// isLacking reports whether a question is incomplete without a column that it does not show word for word.
func isLacking(m member, messages []rollout.Message, from Columns) bool {
	name := lowerName(m.name)
	switch {
	case optionColumn.MatchString(name):
		return true
	case name == "code":
		return sameName(from.Prompt, "input") // CRUXEval asks what the code returns. In MBPP it is the solution.
	case name == "text" && repeatsQuestion(m.value.Str, messages):
		return false // Alpaca has the question and its answer once more, as one text for supervised training
	case strings.HasPrefix(name, "fact"):
		return false // OpenBookQA and StrategyQA explain their answers with facts
	}
	return hasText(m.value) && !showsMostWords(messages, m.value)
}

// repeatsQuestion reports whether a text has the first line of the last message.
func repeatsQuestion(text string, messages []rollout.Message) bool {
	line, _, _ := strings.Cut(strings.TrimSpace(messages[len(messages)-1].Content), "\n")
	return strings.Contains(line, " ") && strings.Contains(text, line)
}

var word = lazyregexp.New(`[\pL\pN]+`)

// showsMostWords reports whether the messages have nine in ten words of a value. A prompt that a script has made from a
// column often differs from it in spaces, signs or capitals.
func showsMostWords(messages []rollout.Message, v gjson.Result) bool {
	shown := map[string]bool{}
	for _, m := range messages {
		for _, w := range word.FindAllString(strings.ToLower(m.Content), -1) {
			shown[w] = true
		}
	}
	words := wordsOf(v)
	missing := slices.DeleteFunc(slices.Clone(words), func(w string) bool { return shown[w] })
	return 10*len(missing) <= len(words)
}

func wordsOf(v gjson.Result) (words []string) {
	if v.Type != gjson.JSON {
		return word.FindAllString(strings.ToLower(v.String()), -1)
	}
	for _, m := range children(v) {
		words = append(words, wordsOf(m.value)...)
	}
	return words
}

// shows reports whether the messages have all texts and numbers of a value.
func shows(messages []rollout.Message, v gjson.Result) bool {
	if v.Type == gjson.JSON {
		return !slices.ContainsFunc(children(v), func(m member) bool { return !shows(messages, m.value) })
	}
	text := strings.TrimSpace(v.String())
	return slices.ContainsFunc(messages, func(m rollout.Message) bool { return strings.Contains(m.Content, text) })
}
