package parser

import "strings"

// cohere parses the action arrays of Command R7B, Command A and Cohere2-MoE. It removes
// the markers around an answer.
func cohere() Parser {
	answer := strings.NewReplacer(
		"<|START_RESPONSE|>", "", "<|END_RESPONSE|>", "",
		"<|START_TEXT|>", "", "<|END_TEXT|>", "")
	d := arrayBlocks("<|START_ACTION|>", "<|END_ACTION|>", callKeys{
		name: "tool_name", args: []string{"parameters"}, id: "tool_call_id",
	}).dialect(Reasoning{Open: "<|START_THINKING|>", Close: "<|END_THINKING|>"})
	read := d.read
	d.read = func(t *turn) *fault {
		f := read(t)
		texts := t.texts
		t.texts = nil
		for _, s := range texts {
			plain := answer.Replace(s)
			if plain == s {
				t.texts = append(t.texts, s)
			} else if trim(plain) != "" {
				t.texts = append(t.texts, strings.Trim(plain, lineBreaks))
			}
		}
		return f
	}
	return d
}
