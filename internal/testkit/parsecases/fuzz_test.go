package parsecases

import (
	"strings"
	"testing"

	"focus/parser"
)

// FuzzRead reads any file: it ends, and what is read can be checked.
func FuzzRead(f *testing.F) {
	f.Add(`{"dialect": "hermes", "text": "Hi", "want": {"status": "none", "content": "Hi"}}`)
	f.Add("\n" + `{"dialect": "hermes", "tools": [{"function": {"name": "f"}}], "text": "<tool_call>{\"name\":\"f\",\"arguments\":{\"a\":1e999999999}}</tool_call>",
		"want": {"status": "ok", "calls": [{"name": "f", "arguments": {"a": 1}}]}}`)
	f.Add("\x1f\x8b{}")
	f.Fuzz(func(t *testing.T, text string) {
		failed := false
		for c, err := range Read(strings.NewReader(text)) {
			if failed {
				t.Fatal("reading goes on after an error")
			}
			if failed = err != nil; !failed {
				got := parser.Hermes().Parse(parser.Finished(c.Text, ""))
				c.Compare(Got{Status: got.Status, Attempts: got.Attempts, Message: got.Message})
			}
		}
	})
}
