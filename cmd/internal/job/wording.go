package job

import (
	"regexp"
	"slices"
	"strings"
)

const sections = `(agent|arrays|context|credit|env|output|parser|player|policy|python|reward|run|sampling|search)`

var (
	// settingInAdvice matches a section with its value, such as `credit: rloo`, or a key such as agent.max_steps.
	settingInAdvice = regexp.MustCompile("`" + sections + ": ([^`]+)`|\\b" + sections + `((?:\.[a-z_]+)+)`)
	wordInValue     = regexp.MustCompile(`[a-z][\w-]*`)

	// ofSummarize has the advice that Python writes with the class of the manager.
	ofSummarize = map[string]string{
		"`context: summarize`":                       "context=Summarize()",
		"`context: {kind: summarize, guided: true}`": "Summarize(guided=True)",
		"context.max_reply_tokens":                   "Summarize(max_reply_tokens=…)",
		"context.keep_turns":                         "Summarize(keep_turns=…)",
	}
)

// worded returns advice in the language in which the user has written the job. Advice is written for a job file, and
// must not quote the model or an error.
func (p *Plan) worded(advice string) string {
	if !p.FromPython {
		return advice
	}
	return settingInAdvice.ReplaceAllStringFunc(advice, asArgument)
}

// asArgument turns a match of settingInAdvice into an argument of `play`.
func asArgument(setting string) string {
	if argument, ok := ofSummarize[setting]; ok {
		return argument
	}
	if section, value, hasValue := strings.Cut(strings.Trim(setting, "`"), ": "); hasValue {
		return section + "=" + wordInValue.ReplaceAllString(value, `"$0"`)
	}
	names := strings.Split(setting, ".")
	value := "…"
	for _, name := range slices.Backward(names[1:]) {
		value = `{"` + name + `": ` + value + "}"
	}
	return names[0] + "=" + value
}
