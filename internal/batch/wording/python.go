package wording

import (
	"cmp"
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
)

const sections = `(agent|arrays|context|credit|env|output|parser|player|policy|python|reward|run|sampling|search|tasks)`

var (
	// settingInAdvice matches a section or a key with its value, such as `credit: rloo` or `search.size: 8`, or a bare
	// key such as agent.max_steps.
	settingInAdvice = lazyregexp.New("`" + sections + "(?:\\.[a-z_]+)*: ([^`]+)`|\\b" + sections + `((?:\.[a-z_]+)+)`)
	wordInValue     = lazyregexp.New(`[a-z][\w-]*`)

	// ofSummarize has the advice that Python writes with the class of the manager.
	ofSummarize = map[string]string{
		"`context: summarize`":                       "context=Summarize()",
		"`context: {kind: summarize, guided: true}`": "Summarize(guided=True)",
		"context.max_reply_tokens":                   "Summarize(max_reply_tokens=…)",
		"context.keep_turns":                         "Summarize(keep_turns=…)",
	}
)

func inPython(advice string) string { return settingInAdvice.ReplaceAllStringFunc(advice, asArgument) }

// asArgument turns a match of settingInAdvice into an argument of `play`.
func asArgument(setting string) string {
	if argument, ok := ofSummarize[setting]; ok {
		return argument
	}
	key, value, _ := strings.Cut(strings.Trim(setting, "`"), ": ")
	value = cmp.Or(wordInValue.ReplaceAllString(value, `"$0"`), "…")
	// The argument `tasks` is mostly the list of the tasks, which has no place for a key.
	if strings.HasPrefix(key, "tasks.") {
		return `set={"` + key + `": ` + value + "}"
	}
	names := strings.Split(key, ".")
	for _, name := range slices.Backward(names[1:]) {
		value = `{"` + name + `": ` + value + "}"
	}
	return names[0] + "=" + value
}
