package parser_test

import (
	"fmt"

	"focus/parser"
	"focus/policy/scripted"
	"focus/rollout"
)

func ExampleHermes() {
	p := parser.Hermes()
	got := p.Parse(parser.Reply{
		Tokens:  []rollout.TokenID{11, 12, 13},
		Text:    `Adding. <tool_call>{"name": "add", "arguments": {"a": 1.50, "b": 2}}</tool_call><|im_end|>`,
		Ends:    []int{8, 80, 90},
		Finish:  rollout.FinishStop,
		Matched: 13,
	})
	switch a := got.Action.(type) {
	case rollout.Calls:
		fmt.Println(a.Content, a.Calls[0].ID, a.Calls[0].Name, string(a.Calls[0].Arguments))
	case rollout.Text:
		fmt.Println(a.Content)
	case rollout.Invalid:
		fmt.Println(a.Feedback)
	}
	// Output: Adding. call_0 add {"a": 1.50, "b": 2}
}

// A call that cannot be read does not run, and the model is told why.
func Example() {
	for _, text := range []string{
		`It is 5.`,
		`<tool_call>{"name": "add", "arguments": {"a": 2}}</tool_call>`,
		`<tool_call>{"name": "add", "arguments": {"a": 2,}}</tool_call>`,
	} {
		got := parser.Hermes().Parse(parser.Finished(text, "<|im_end|>"))
		fmt.Println(got.Action.Kind(), got.Status)
	}
	// Output:
	// text none
	// tool_calls ok
	// invalid malformed
}

func ExampleNamed() {
	dialect, ok := parser.Named("pythonic")
	if !ok {
		return
	}
	reply := parser.Finished(`[add(a=2, b=3)]`, "<|eot|>")
	reply.Tools = []rollout.ToolSchema{{Name: "add"}}
	call := dialect.New().Parse(reply).Message.ToolCalls[0]
	fmt.Println(call.Name, string(call.Arguments))
	// Output: add {"a": 2, "b": 3}
}

func ExampleDetect() {
	model := scripted.New(scripted.Say("Hello."))
	dialect, err := parser.Detect(model.Abilities().Template)
	fmt.Println(dialect.Name, err)
	// Output: hermes <nil>
}

func ExampleAccept() {
	lenient, err := parser.Accept(parser.Hermes(), parser.DuplicateKeys)
	if err != nil {
		fmt.Println(err)
		return
	}
	reply := parser.Finished(`<tool_call>{"name": "add", "arguments": {"a": 1, "a": 2}}</tool_call>`, "<|im_end|>")
	fmt.Println(parser.Hermes().Parse(reply).Action.Kind())
	fmt.Println(lenient.Parse(reply).Action.Kind())
	// Output:
	// invalid
	// tool_calls
}

func ExampleWithReasoning() {
	p, err := parser.WithReasoning(parser.Text(), "<plan>", "</plan>")
	if err != nil {
		fmt.Println(err)
		return
	}
	got := p.Parse(parser.Finished("<plan>Add them.</plan>5", "<|im_end|>")).Message
	fmt.Printf("%q %q\n", got.Reasoning, got.Content)
	// Output: "Add them." "5"
}
