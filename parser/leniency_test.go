package parser_test

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
	"focus/parser"
	"focus/parser/internal/parsertest"
	"focus/rollout"
)

func accept(t testing.TB, dialect string, names ...parser.Leniency) parser.Parser {
	t.Helper()
	for _, d := range parser.Dialects() {
		if d.Name == dialect {
			p, err := parser.Accept(d.New(), names...)
			require.NoError(t, err)
			return p
		}
	}
	t.Fatalf("no dialect %s", dialect)
	return nil
}

// lenientCase is a reply that can be parsed only with a leniency.
type lenientCase struct {
	name, dialect, text string
	// calls are the calls that run, as name and arguments; empty if none may run.
	calls []string
}

func (c lenientCase) check(t *testing.T, l parser.Leniency) {
	r := parsertest.Bytes(sample(c.name, ok, c.text))
	strict := accept(t, c.dialect).Parse(r)
	require.Equal(t, rollout.ActionInvalid, strict.Action.Kind(), "without the leniency nothing runs")
	var others []parser.Leniency
	for _, other := range parser.Leniencies() {
		if other != l {
			others = append(others, other)
		}
	}
	require.Equal(t, strict, accept(t, c.dialect, others...).Parse(r), "another leniency changes nothing")

	p := accept(t, c.dialect, l)
	require.NoError(t, parsertest.Check(p, r))
	got := p.Parse(r)
	if len(c.calls) == 0 {
		require.Equal(t, strict, got)
		return
	}
	var calls []string
	for _, a := range got.Attempts {
		if a.Status == ok {
			calls = append(calls, a.Call.Name+string(a.Call.Arguments))
		}
	}
	require.Equal(t, rollout.ActionToolCalls, got.Action.Kind(), "%+v", got)
	assert.Equal(t, c.calls, calls)
	for _, f := range []rollout.Finish{rollout.FinishLength, rollout.FinishAbort, ""} {
		r.Finish = f
		assert.Equal(t, rollout.ActionInvalid, p.Parse(r).Action.Kind(), "finish %q", f)
	}
}

const goodXML = "<tool_call>\n<function=get_weather>\n<parameter=city>\nBodø\n</parameter>\n</function>\n</tool_call>"

func TestMissingMarker(t *testing.T) {
	inner := "<function=get_weather>\n<parameter=city>\nBodø\n</parameter>\n</function>"
	city := []string{`get_weather{"city": "Bodø"}`}
	for _, c := range []lenientCase{
		{"function and closing tag", "qwen3_xml", "Looking.\n" + inner + "\n</tool_call>", city},
		{"function alone", "qwen3_xml", inner, city},
		{"two functions", "qwen3_xml", inner + "\n" + inner + "\n</tool_call>", append(city, city...)},
		{"a marked call follows", "qwen3_xml", inner + "\n" + goodXML, append(city, city...)},
		{"undeclared tool", "qwen3_xml", strings.Replace(inner, "get_weather", "rm", 1) + "</tool_call>", nil},
		{"cut in the value", "qwen3_xml", inner[:40], nil},
		{"cut before the end of the function", "qwen3_xml", strings.TrimSuffix(inner, "ction>"), nil},
		{"cut in the closing tag", "qwen3_xml", inner + "\n</tool", nil},
		{"seed", "seed_oss", strings.ReplaceAll(inner, "\n", ""), city},
		{"JSON object", "hermes", `Now {"name":"get_weather","arguments":{"city":"Bodø"}}</tool_call>`, []string{`get_weather{"city":"Bodø"}`}},
		{"JSON of an undeclared tool", "hermes", `{"name":"rm","arguments":{}}</tool_call>`, nil},
		{"a closing tag in prose", "hermes", `Use {"name":"get_weather"} and </tool_call>.`, nil},
		{"JSON array", "jamba", `[{"name":"get_weather"},{"name":"get_weather"}]</tool_calls>`, []string{"get_weather{}", "get_weather{}"}},
		{"one tool of an array is not declared", "jamba", `[{"name":"get_weather"},{"name":"rm"}]</tool_calls>`, nil},
		{"section", "deepseek_v31", "<｜tool▁call▁begin｜>get_weather<｜tool▁sep｜>{}<｜tool▁call▁end｜><｜tool▁calls▁end｜>", []string{"get_weather{}"}},
		{"section without either marker", "kimi_k2", "<|tool_call_begin|>functions.get_weather:0<|tool_call_argument_begin|>{}<|tool_call_end|>", []string{"get_weather{}"}},
		{"invoke", "minimax_m2", `<invoke name="get_weather"><parameter name="days">2</parameter></invoke></minimax:tool_call>`, []string{`get_weather{"days": 2}`}},
		{"DSML", "deepseek_v32", `<｜DSML｜invoke name="get_weather"></｜DSML｜invoke>`, []string{"get_weather{}"}},
		{"literals", "gemma4", `call:get_weather{days:2}<tool_call|>`, []string{`get_weather{"days": 2}`}},
		{"Python list that may stand alone", "llama4_pythonic", `[get_weather(days=2)]<|python_end|>`, []string{`get_weather{"days": 2}`}},
		{"Python", "lfm2", `[get_weather(days=2)]<|tool_call_end|>`, []string{`get_weather{"days": 2}`}},
	} {
		t.Run(c.dialect+"/"+c.name, func(t *testing.T) { c.check(t, parser.MissingMarker) })
	}
}

func TestDuplicateKeys(t *testing.T) {
	for _, c := range []lenientCase{
		{"argument", "hermes", `<tool_call>{"name":"f","arguments":{"a":1, "b":[{"x":1.50,"x":2.50}, 3],"a":"y"}}</tool_call>`, []string{`f{"a": "y", "b": [{"x": 2.50}, 3]}`}},
		{"name", "hermes", `<tool_call>{"name":"f","name":"g"}</tool_call>`, []string{"g{}"}},
		{"in wrapped arguments", "hermes", `<tool_call>{"name":"f","arguments":"{\"a\":1,\"a\":2}"}</tool_call>`, []string{`f{"a": 2}`}},
		{"and then cut", "hermes", `<tool_call>{"name":"f","arguments":{"a":1,"a":2}}</tool_c`, nil},
		{"and then broken", "hermes", `<tool_call>{"name":"f","arguments":{"a":1,"a":2,}}</tool_call>`, nil},
		{"bare arguments", "mistral_new", `[TOOL_CALLS]f[ARGS]{"a":1,"a":2}`, []string{`f{"a": 2}`}},
		{"tags", "qwen3_xml", "<tool_call><function=f><parameter=a>1</parameter><parameter=a>2</parameter></function></tool_call>", []string{`f{"a": "2"}`}},
		{"typed JSON", "deepseek_v4", `<｜DSML｜tool_calls><｜DSML｜invoke name="f"><｜DSML｜parameter name="a" string="false">{"x":1,"x":2}</｜DSML｜parameter></｜DSML｜invoke></｜DSML｜tool_calls>`, []string{`f{"a": {"x": 2}}`}},
		{"elements", "minimax_m3", `]<]minimax[>[<tool_call>]<]minimax[>[<invoke name="f">]<]minimax[>[<a>1]<]minimax[>[</a>]<]minimax[>[<a>2]<]minimax[>[</a>]<]minimax[>[</invoke>]<]minimax[>[</tool_call>`, []string{`f{"a": "2"}`}},
		{"channels", "kimi_k3", `<|open|>tools<|sep|><|open|>call tool="f" index="1"<|sep|><|open|>argument key="a" type="number"<|sep|>1<|close|>argument<|sep|><|open|>argument key="a" type="number"<|sep|>2<|close|>argument<|sep|><|close|>call<|sep|><|close|>tools<|sep|>`, []string{`f{"a": 2}`}},
		{"Python", "pythonic", `[get_weather(city="a", where={"x": 1, "x": 2}, city="b")]`, []string{`get_weather{"city": "b", "where": {"x": 2}}`}},
		{"literals", "functiongemma", `<start_function_call>call:f{a:1,a:2}<end_function_call>`, []string{`f{"a": 2}`}},
		{"message", "harmony", `<|channel|>commentary to=functions.f<|message|>{"a":1,"a":2}`, []string{`f{"a": 2}`}},
	} {
		t.Run(c.dialect+"/"+c.name, func(t *testing.T) { c.check(t, parser.DuplicateKeys) })
	}
}

func TestCompleteCalls(t *testing.T) {
	const a, b = `<tool_call>{"name":"a"}</tool_call>`, `<tool_call>{"name":"b"}</tool_call>`
	xml := func(name, inside string) string {
		return "<tool_call><function=" + name + ">" + inside + "</function></tool_call>"
	}
	const one = "<parameter=a>1</parameter>"
	for _, c := range []lenientCase{
		{"broken between two", "hermes", a + `<tool_call>{"name": "x", "arguments": {y: 1}}</tool_call>` + b, []string{"a{}", "b{}"}},
		{"broken first", "hermes", `<tool_call>{'name': 'x'}</tool_call>` + b, []string{"b{}"}},
		{"broken last", "hermes", a + `<tool_call>{"name": 7}</tool_call>`, []string{"a{}"}},
		{"all broken", "hermes", `<tool_call>{"name": 7}</tool_call>`, nil},
		{"broken is not closed before the next", "hermes", a + `<tool_call>{"name": x` + b, []string{"a{}"}},
		{"broken is never closed", "hermes", a + `<tool_call>{"name": x}`, nil},
		{"broken, then cut", "hermes", a + `<tool_call>{"name": 7}</tool_call><tool_call>{"na`, nil},
		{"markers after a quote without backslash", "hermes", a + `<tool_call>{"name":"w","arguments":{"t":"say "hi </tool_call>` + b + `<tool_call>"}}</tool_call>`, []string{"a{}"}},
		{"markers in a string with a raw newline", "hermes", a + "<tool_call>{\"name\":\"w\",\"arguments\":{\"t\":\"\n</tool_call>" + b + `<tool_call>"}}</tool_call>`, []string{"a{}"}},
		{"a closing tag too many", "hermes", a + "</tool_call>" + b, nil},
		{"tags, a name that does not end", "qwen3_xml", xml("x", "<parameter=a<>"+one) + xml("b", one), []string{`b{"a": "1"}`}},
		{"tags, a value that does not end", "qwen3_xml", xml("a", one) + xml("x", "<parameter=a>1") + xml("b", ""), []string{`a{"a": "1"}`}},
		{"one section of two", "deepseek_v31", "<｜tool▁calls▁begin｜><｜tool▁call▁begin｜>f<｜tool▁sep｜>[1]<｜tool▁call▁end｜><｜tool▁calls▁end｜><｜tool▁calls▁begin｜><｜tool▁call▁begin｜>g<｜tool▁sep｜>{}<｜tool▁call▁end｜><｜tool▁calls▁end｜>", []string{"g{}"}},
		{"nothing closes a block", "mistral_new", `[TOOL_CALLS]f[ARGS]{}[TOOL_CALLS]g[ARGS]{x}`, nil},
		{"channels", "kimi_k3", `<|open|>tools<|sep|><|open|>call tool="f" index="1"<|sep|><|close|>call<|sep|><|open|>call index="2"<|sep|><|close|>call<|sep|><|close|>tools<|sep|>`, []string{"f{}"}},
	} {
		t.Run(c.dialect+"/"+c.name, func(t *testing.T) { c.check(t, parser.CompleteCalls) })
	}
}

func TestAttemptsNameTheLeniency(t *testing.T) {
	p := accept(t, "hermes", parser.Leniencies()...)
	text := `{"name":"get_weather","arguments":{"days":1,"days":2}}</tool_call><tool_call>{x}</tool_call><tool_call>{"name":"f"}</tool_call>`
	got := p.Parse(parsertest.Bytes(sample("", ok, text)))
	require.Len(t, got.Attempts, 3, "%+v", got)
	assert.Equal(t, []parser.Leniency{parser.MissingMarker, parser.DuplicateKeys, parser.CompleteCalls}, got.Attempts[0].Accepted)
	assert.Equal(t, rollout.Span{Start: 0, End: strings.Index(text, "<tool_call>")}, got.Attempts[0].Span)
	assert.Equal(t, malformed, got.Attempts[1].Status)
	assert.Equal(t, "JSON keys stand in double quotes", got.Attempts[1].Reason)
	assert.Equal(t, []parser.Leniency{parser.CompleteCalls}, got.Attempts[2].Accepted)
}

func TestAcceptRefuses(t *testing.T) {
	_, err := parser.Accept(parser.Hermes(), "missing_markers")
	require.EqualError(t, err, `no leniency is called "missing_markers" (known: missing_marker, duplicate_keys, complete_calls)`)
	_, err = parser.Accept(parser.Text(), parser.DuplicateKeys)
	require.EqualError(t, err, "this parser reads no tool calls, so it cannot accept duplicate_keys")
	text := parser.Text()
	p, err := parser.Accept(text)
	require.NoError(t, err)
	require.Equal(t, text, p)
}

// TestMissingMarkerOnGoldens removes the first opening marker from every golden case with
// calls. The same calls must run.
func TestMissingMarkerOnGoldens(t *testing.T) {
	slowtest.Mark(t)
	cases := goldenCases(t)
	for dialect, open := range map[string]string{
		"hermes": "<tool_call>", "jamba": "<tool_calls>", "qwen3_xml": "<tool_call>", "seed_oss": "<seed:tool_call>",
		"minimax_m2": "<minimax:tool_call>", "minimax_m3": "]<]minimax[>[<tool_call>", "kimi_k2": "<|tool_calls_section_begin|>",
		"deepseek_v3": "<｜tool▁calls▁begin｜>", "deepseek_v4": "<｜DSML｜tool_calls>", "gemma4": "<|tool_call>", "lfm2": "<|tool_call_start|>",
		"cohere": "<|START_ACTION|>", "step3": "<｜tool_calls_begin｜>",
	} {
		p, read, all := accept(t, dialect, parser.MissingMarker), 0, 0
		for _, c := range cases[dialect] {
			c.Text = strings.Replace(c.Text, open, "", 1)
			if c.Want.Status != ok || accept(t, dialect).Parse(parsertest.Bytes(sampleOf(c))).Status != malformed {
				continue
			}
			all++
			if got := p.Parse(parsertest.Bytes(sampleOf(c))); got.Action.Kind() == rollout.ActionToolCalls {
				read++
				require.Empty(t, differences(c, p), "%s: %q", c.ID, c.Text)
			}
		}
		assert.Greater(t, read, all*8/10, "%s: read %d of %d", dialect, read, all)
	}
}

// checkLeniencies parses a complete and a cut reply with every leniency. A correct reply
// must have the same result as without them, and the cut reply must run nothing.
func checkLeniencies(p parser.Parser, r, capped parser.Reply) error {
	lenient, err := parser.Accept(p, parser.Leniencies()...)
	if err != nil {
		return nil // this dialect has no calls
	}
	for _, r := range []parser.Reply{r, capped} {
		if err := parsertest.Check(lenient, r); err != nil {
			return err
		}
		strict, got := p.Parse(r), lenient.Parse(r)
		if (strict.Status != malformed || r.Finish != rollout.FinishStop) && !reflect.DeepEqual(strict, got) {
			return fmt.Errorf("leniencies change a %s reply with finish %s:\n%+v\n%+v", strict.Status, r.Finish, strict, got)
		}
	}
	return nil
}

// TestLenienciesOnGoldens parses every golden case, and the first parts of short ones,
// with all leniencies. If a first part ended by a stop id, only its complete calls may
// run.
func TestLenienciesOnGoldens(t *testing.T) {
	slowtest.Mark(t)
	cases := goldenCases(t)
	for _, d := range parser.Dialects() {
		if len(cases[d.Name]) == 0 {
			continue
		}
		t.Run(d.Name, func(t *testing.T) {
			p, lenient := d.New(), accept(t, d.Name, parser.Leniencies()...)
			for _, g := range cases[d.Name] {
				step := 1 + len(g.Text)
				if len(g.Text) < 250 {
					step = 1 + len(g.Text)/25
				}
				whole := lenient.Parse(parsertest.Bytes(sampleOf(g))).Message.ToolCalls
				for n := len(g.Text); n >= 0; n -= step {
					s := sampleOf(g)
					s.Text = g.Text[:n]
					r := parsertest.Bytes(s)
					capped := r
					capped.Finish = rollout.FinishLength
					require.NoError(t, checkLeniencies(p, r, capped), "%s: %q", g.ID, s.Text)
					got := lenient.Parse(r)
					if len(whole) == 0 || p.Parse(r).Status != malformed {
						continue
					}
					for i, c := range got.Message.ToolCalls {
						require.Less(t, i, len(whole), "%s: %q of %q", g.ID, s.Text, g.Text)
						require.Equal(t, whole[i], c, "%s: %q of %q", g.ID, s.Text, g.Text)
					}
				}
			}
		})
	}
}

// docs/reference/models.md lists the leniencies that have no effect in a dialect.
func TestLenienciesThatNeverApply(t *testing.T) {
	docs, err := os.ReadFile("../docs/reference/models.md")
	require.NoError(t, err)
	for _, l := range parser.Leniencies() {
		_, row, ok := strings.Cut(string(docs), "| `"+string(l)+"` |")
		require.True(t, ok)
		row, _, _ = strings.Cut(row, "\n")
		for _, d := range parser.Dialects()[2:] {
			require.Equal(t, !strings.Contains(row, "`"+d.Name+"`"), parser.Helps(d.New(), l), "%s, %s", l, d.Name)
		}
	}
}
