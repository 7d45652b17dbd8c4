package parser_test

import (
	"encoding/json"
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	chat "focus/internal/turn/template"
	"focus/parser"
	"focus/parser/internal/parsertest"
	"focus/rollout"
)

// blocks writes each part of a reply as a block, as Inkling and Muse do.
const blocks = `{"start_anchor": "<bot>", "fields": {
	"reasoning_content": {"open": "[mind]", "close": "<eom>"},
	"content": {"open": "[say]", "close": ["<eom>", "<eot>"]},
	"tool_calls": {"open_pattern": "\\[use (?P<name>\\w+)\\]", "close": ["<eom>", "<eot>"], "repeats": true, "content": "json",
		"transform": {"type": "function", "function": {"name": "{name}", "arguments": "{content}"}}}}}`

// farLooks has the kinds of pattern on which a backtracking matcher takes quadratic time.
const farLooks = `{"start_anchor": "<bot>", "fields": {
	"thinking": {"open_pattern": "(?:<t>)?(?=[\\s\\S]*?</t>)", "close_pattern": "</t>\\s*"},
	"content": {"close_pattern": "\\s*<eot>|$", "repeats": true, "join": ""},
	"tool_calls": {"open_pattern": "\\s*<do\\b[^>]*?\\bname=(?P<name>\\w+)>", "close_pattern": "</do>(?!(?:(?!<raw>).)*</raw>)",
		"repeats": true, "content": "xml-inline",
		"content_args": {"tag_pattern": "<(?P<key>\\w+)=>\\s*(?P<value>.*?)\\s*</>", "value_parser": {"name": "json",
			"args": {"allow_non_json": true, "unquoted_keys": true, "string_delims": [["'", "'"]]}}},
		"transform": {"function": {"name": "{name}", "arguments": "{content}"}}}}}`

// declaring is a model with a response template. Its chat template writes blocks, or else ChatML.
type declaring struct {
	spec, lead       string
	supplied, chatML bool
	// silent makes the chat template show no reply.
	silent bool
}

func (d declaring) ResponseTemplate() (string, bool) { return d.spec, d.supplied }
func (declaring) Knows(string) bool                  { return false }
func (declaring) DescribesCalls() bool               { return false }

func (d declaring) Reasoning() (string, string, error) {
	if d.chatML || d.silent {
		return "", "", nil
	}
	return "[mind]", "<eom>[say]", nil
}

func (d declaring) Sample(messages []rollout.Message, _ []rollout.ToolSchema) (chat.Written, error) {
	m := messages[len(messages)-1]
	w := chat.Written{Prompt: "<bot>Earlier<bot>" + d.lead, End: "<eot>", Guessed: d.silent}
	if d.chatML {
		w.Text = m.Content
		for _, c := range m.ToolCalls {
			w.Text += `<tool_call>{"name": "` + c.Name + `", "arguments": ` + string(c.Arguments) + "}</tool_call>"
		}
		return w, nil
	}
	if m.Reasoning != "" {
		w.Text = "[mind]" + m.Reasoning + "<eom>"
	}
	if m.Content != "" {
		w.Text += "[say]" + m.Content + "<eom>"
	}
	for _, c := range m.ToolCalls {
		w.Text += "[use " + c.Name + "]" + string(c.Arguments) + "<eom>"
	}
	return w, nil
}

func declaredParser(t testing.TB, spec, lead string) parser.Parser {
	t.Helper()
	p, _, err := parser.Choose(nil, declaring{spec: spec, lead: lead, supplied: true, silent: true}, true)
	require.NoError(t, err)
	return p
}

func TestResponseTemplateIsChosenWhereNoDialectFits(t *testing.T) {
	const declared = "response_template"
	unknown := strings.Replace(blocks, `"open": "[say]"`, `"opens": "[say]"`, 1)
	for name, c := range map[string]struct {
		model       declaring
		tools, text string
	}{
		"no dialect fits":               {declaring{spec: blocks}, declared, declared},
		"a dialect fits":                {declaring{spec: unknown, chatML: true}, "hermes", "hermes"},
		"the job supplies it":           {declaring{spec: blocks, chatML: true, silent: true, supplied: true}, declared, declared},
		"text reads the answers":        {declaring{spec: unknown, chatML: true, silent: true}, `the key "opens"`, "text"},
		"it has an unknown feature":     {declaring{spec: unknown}, `the key "opens"`, `the key "opens"`},
		"it is for other answers":       {declaring{spec: strings.Replace(blocks, "[say]", "[tell]", 1)}, "does not read an answer", "text"},
		"it is for other calls":         {declaring{spec: strings.Replace(blocks, "[use", "[call", 1)}, "does not read the tool calls", declared},
		"it has no calls":               {declaring{spec: blocks[:strings.Index(blocks, ",\n\t\"tool_calls")] + "}}"}, "no field tool_calls", declared},
		"the model has no such feature": {declaring{}, "`response_template` in `policy`", "text"},
	} {
		for tools, want := range map[bool]string{true: c.tools, false: c.text} {
			_, got, err := parser.Choose(nil, c.model, tools)
			if err != nil && strings.Contains(want, " ") {
				require.ErrorContains(t, err, want, "%s, tools %v", name, tools)
				continue
			}
			require.NoError(t, err, name)
			require.Equal(t, want, got, "%s, tools %v", name, tools)
		}
	}

	marked := parser.Auto(func(p parser.Parser) (parser.Parser, error) { return parser.WithReasoning(p, "[mind]", "<eom>") })
	_, got, err := parser.Choose(marked, declaring{spec: blocks}, false)
	require.NoError(t, err)
	require.Equal(t, "text", got, "a job that has set its markers keeps them")
	_, _, err = parser.Choose(marked, declaring{spec: blocks}, true)
	require.ErrorContains(t, err, "remove these markers")
}

// The stage `responses` compares whole replies with transformers. These are the cases in which focus knows more: the
// stop token, the finish, and what counts as a mistake.
func TestResponseTemplateReadsReplies(t *testing.T) {
	const ok, none, cut, malformed = rollout.ParseOK, rollout.ParseNone, rollout.ParseTruncated, rollout.ParseMalformed
	for name, c := range map[string]struct {
		spec, lead, text, end string
		status                rollout.ParseStatus
		reasoning, content    string
		calls                 string
	}{
		"an answer":                     {blocks, "", "[mind] Hm <eom>[say] 7 <eom>", "<eot>", none, "Hm", "7", ""},
		"the last answer counts":        {blocks, "", "[say]6<eom>[say]7", "<eot>", none, "", "7", ""},
		"the stop token closes a call":  {blocks, "", `[use a]{}<eom>[use é]{"b": 1}`, "<eot>", ok, "", "", `a{}é{"b": 1}`},
		"another stop token is no text": {blocks, "", "[say]7", "<eos>", none, "", "7", ""},
		"the prompt opens the answer":   {blocks, "[say]", "7", "<eot>", none, "", "7", ""},
		"the prompt opens reasoning":    {blocks, "[mind]", "Hm<eom>[say]7", "<eot>", none, "Hm", "7", ""},
		"a call in reasoning":           {blocks, "", "[mind][use a]{}<eom>[say]7", "<eot>", none, "[use a]{}", "7", ""},
		"open reasoning is no answer":   {blocks, "", "[mind]It is 7", "<eot>", cut, "It is 7", "", ""},
		"an open call":                  {blocks, "", "[mind]Hm<eom>[use a]{}", "<eos>", cut, "Hm", "[use a]{}", ""},
		"a closed call with half JSON":  {blocks, "", `[use a]{"b":<eom>`, "<eot>", malformed, "", `[use a]{"b":<eom>`, ""},
		"a broken opening marker":       {blocks, "", "[use a b]{}<eom>", "<eot>", malformed, "", "[use a b]{}<eom>", ""},
		"a limit in an opening marker":  {blocks, "", "[use a", "", cut, "", "[use a", ""},
		"a limit after a call":          {blocks, "", "[use a]{}<eom>", "", cut, "", "[use a]{}<eom>", ""},
		"an argument twice":             {farLooks, "", "<do name=a><b=>1</><b=>2</></do>", "<eot>", malformed, "", "<do name=a><b=>1</><b=>2</></do>", ""},
		"lax values":                    {farLooks, "", "Hm</t>So<do name=a><b=>{c: 'd'}</><e=> f </></do>", "<eos>", ok, "Hm", "So", `a{"b": {"c": "d"}, "e": "f"}`},
	} {
		p := declaredParser(t, c.spec, c.lead)
		r := parser.Finished(c.text, c.end)
		r.Thinking = parser.Thinks(p, c.lead)
		if c.end == "" {
			r.Finish = rollout.FinishLength
		}
		got := p.Parse(r)
		calls := ""
		for _, call := range got.Message.ToolCalls {
			calls += call.Name + string(call.Arguments)
		}
		require.Equal(t, []any{c.status, c.reasoning, c.content, c.calls}, []any{got.Status, got.Message.Reasoning, got.Message.Content, calls}, name)
	}
}

func TestResponseTemplateReadsWhatThePromptHasOpened(t *testing.T) {
	for name, c := range map[string]struct{ usual, prompt, text string }{
		"only this prompt opens the answer":      {"", "<bot>[mind]<eom>[say]", "7"},
		"only the usual prompt opens the answer": {"[say]", "<bot>", "[mind]Hm<eom>[say]7"},
		"the anchor is too far back":             {"[say]", "[say]", "7"},
		"the anchor is that of an earlier call":  {"", "<bot>[use a]<eom>", "[say]7"},
		"the anchor is that of an earlier text":  {"", "<bot>[say]6", "[say]7"},
	} {
		r := parser.Finished(c.text, "<eot>")
		r.Prompt = c.prompt
		got := declaredParser(t, blocks, c.usual).Parse(r)
		require.Equal(t, rollout.Text{Content: "7"}, got.Action, name)
	}
}

func TestResponseTemplateWithoutToolsGivesNoRawText(t *testing.T) {
	p, _, err := parser.Choose(nil, declaring{spec: blocks}, false)
	require.NoError(t, err)
	require.Empty(t, p.Parse(parser.Finished("7", "<eot>")).Message.Content, "transformers finds no content")
	require.Equal(t, parser.Reasoning{Open: "[mind]", Close: "<eom>[say]"}, parser.ReasoningOf(p), "stop strings count after these")
}

func TestResponseTemplateNamesWhatFocusLacks(t *testing.T) {
	for feature, change := range map[string][2]string{
		"version 2":                  {`"start_anchor"`, `"version": 2, "start_anchor"`},
		`a default for "content"`:    {`"start_anchor"`, `"defaults": {"content": "?"}, "start_anchor"`},
		"fields.citations":           {`"reasoning_content"`, `"citations"`},
		`the content "yaml"`:         {`"json"`, `"yaml"`},
		`the key "comments"`:         {`"json"`, `"json", "content_args": {"comments": true}`},
		"repeats without join":       {`"[say]"`, `"[say]", "repeats": true`},
		"neither the content":        {`"{name}"`, `"{tool}"`},
		"a placeholder and other":    {`"{name}"`, `"tools.{name}"`},
		"a backreference":            {`\\w+)`, `\\w+)(?P=name)`},
		"an atomic group":            {`\\w+`, `(?>a)`},
		"a possessive quantifier":    {`\\w+`, `a++`},
		"the flag or group (?i":      {`\\w+`, `(?i)a`},
		`the escape \p`:              {`\\w+`, `\\p{L}`},
		"a POSIX class":              {`\\w+`, `[[:alpha:]]`},
		"fuzzy matching":             {`\\w+`, `a{e<=1}`},
		"a lookbehind of varying":    {`\\w+`, `(?<=a+)`},
		"something that can be":      {`\\w+`, `(a*)*`},
		"a group of the same name":   {`\\w+`, `(?P<name>a)`},
		"a named group inside":       {`\\w+`, `(?=(?P<x>a))`},
		"more than 20000 steps":      {`\\w+`, `(a{9999}){99999999999999999999}`},
		"ends inside a group":        {`\\w+`, `(a`},
		"repeats cannot be a JSON s": {`true`, `"yes"`},
	} {
		spec := strings.Replace(blocks, change[0], change[1], 1)
		_, _, err := parser.Choose(nil, declaring{spec: spec, supplied: true}, true)
		require.ErrorContains(t, err, feature)
		require.ErrorContains(t, err, "policy.response_template")
	}
}

// FuzzResponseTemplate changes both the template and the reply. The parser may not panic, hang or contradict itself.
func FuzzResponseTemplate(f *testing.F) {
	data, err := os.ReadFile("internal/compare/templates.json")
	require.NoError(f, err)
	var others map[string]json.RawMessage
	require.NoError(f, json.Unmarshal(data, &others))
	specs := []string{blocks, farLooks}
	for _, name := range slices.Sorted(maps.Keys(others)) {
		specs = append(specs, string(others[name]))
	}
	for _, spec := range specs {
		for _, text := range []string{
			`[mind]Hm<eom>[say]So<eom>[use get_weather]{"days": "2"}<eom>`, "Hm</t> <do name=a><b=>{c: 'd'}</></do>",
			`<do>[a(b='"', c=[{"d": None}]), e()]</do>`, `<do>[{"tool": "a", "input": {}}]</do><say>`, "<do><a false>1</><a b></></do c>",
		} {
			f.Add(spec, text, len(text)%2 == 0)
		}
	}
	f.Fuzz(func(t *testing.T, spec, text string, thinking bool) {
		p, _, err := parser.Choose(nil, declaring{spec: spec, supplied: true, silent: true}, true)
		if err != nil {
			return
		}
		r := parsertest.Bytes(parsertest.Sample{Text: text, Thinking: thinking, Tools: weather})
		capped := parsertest.Chunks(r, rand.New(rand.NewPCG(1, uint64(len(text)))), 5)
		capped.Finish = rollout.FinishLength
		require.NoError(t, errors.Join(parsertest.Check(p, r), parsertest.Check(p, capped)))
	})
}
