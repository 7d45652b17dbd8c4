package parser

import "strings"

// deepSeekV32 parses the DSML tags of DeepSeek V3.2.
func deepSeekV32() Parser { return dsml("", "function_calls") }

// deepSeekV4 parses the DSML tags of DeepSeek V4.
func deepSeekV4() Parser { return dsml("", "tool_calls") }

// deepSeekV41 parses the DSML tags of DeepSeek V4.1, whose names begin with a space.
func deepSeekV41() Parser { return dsml(" ", "calls") }

// dsml returns a dialect with invoke tags that contain the DSML marker. An attribute of
// each parameter says whether it is a string. gap stands between the marker and the name of a tag.
func dsml(gap, block string) Parser {
	const anyClosing = "</｜DSML｜"
	in, out := "<｜DSML｜"+gap, anyClosing+gap
	open, closing := in+block+">", out+block+">"
	args := tagged{
		keyOpen: in + `parameter name="`, keyClose: `"`, valueClose: out + "parameter>",
		callOpen: in + `invoke name="`, callClose: out + "invoke>", block: closing, typing: dsmlTyping,
	}
	return frame{
		open:    []string{open},
		closing: closing,
		inside:  []string{in + `invoke name="`},
		ending:  []string{args.valueClose, args.callClose},
		stray:   []string{in + "invoke", in + "parameter", anyClosing},
		block: func(t *turn, _ string) *fault {
			return t.section(closing, func(a *attempt) *fault {
				if f := t.expect(in+`invoke name="`, "the invoke tag"); f != nil {
					return f
				}
				var f *fault
				if a.call.Name, f = t.name(`">`, "the name of the tool"); f != nil {
					return f
				}
				a.call.Arguments, f = args.args(t, a.call.Name)
				return f
			})
		},
	}.dialect(tags)
}

// dsmlTyping reads the attribute that says whether a value is a string. It takes
// precedence over the schema.
func dsmlTyping(t *turn) (typing, *fault) {
	forms := []struct {
		text string
		how  typing
	}{{">", bySchema}, {` string="true">`, asText}, {` string="false">`, asJSON}}
	for _, form := range forms {
		if t.take(form.text) {
			return form.how, nil
		}
	}
	for _, form := range forms {
		if strings.HasPrefix(form.text, t.rest()) {
			return bySchema, t.cut()
		}
	}
	return bySchema, t.malformed(`a parameter's tag has one attribute after the name: string, "true" or "false"`)
}
