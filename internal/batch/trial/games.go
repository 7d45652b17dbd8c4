package trial

import (
	"context"
	"encoding/json"
	"slices"

	contexts "focus/context"
	"focus/env"
	"focus/internal/batch/readback"
	"focus/policy"
	"focus/rollout"
)

// thought is the reasoning in the replies of the scripts. It contains no marker.
const thought = readback.Thought

func call(word string) rollout.ToolCall {
	return rollout.ToolCall{Name: policy.LookUp.Name, Arguments: json.RawMessage(`{"word": "` + word + `", "count": 2}`)}
}

func says(reasoning, content string, calls ...rollout.ToolCall) line {
	return line{Role: rollout.RoleAssistant, Reasoning: reasoning, Content: content, ToolCalls: calls}
}

// script is one conversation.
type script struct {
	name  string
	lines []line
	steps int
	// rejects makes the environment ask again after an answer without a tool call.
	rejects bool
	// compacts makes a context manager drop the middle of the conversation after every
	// second tool call.
	compacts bool
}

func (s script) hasCalls() bool {
	return slices.ContainsFunc(s.lines, func(l line) bool { return len(l.ToolCalls) > 0 })
}

// scripts returns the conversations that every model plays.
func scripts(parallel bool) []script {
	two := []rollout.ToolCall{call("owl"), call("missing")}
	if !parallel {
		two = two[1:]
	}
	answer := says(thought, readback.Answer)
	return []script{
		{name: "an answer without a tool call", lines: []line{answer}, steps: 2},
		{name: "calls, and a call that fails", steps: 5, lines: []line{
			says(thought, "", call("owl")), says("", "Two more.", two...), says(thought, "", call("evil")), answer,
		}},
		{name: "two user messages in a row", rejects: true, steps: 1, lines: []line{says(thought, "I do not know."), answer}},
		{name: "a user message after a result", steps: 1, lines: []line{says(thought, "", call("owl")), answer}},
		{name: "a fold that keeps calls", steps: 6, compacts: true, lines: []line{
			says(thought, "", call("owl")), says(thought, "", call("evil")), says("", "Two more.", two...), says("", "", call("owl")), answer,
		}},
	}
}

// desk is the state of the environment, which is a dictionary.
type desk = int

// newDesk makes the environment. evil is a tool result whose text contains control tokens.
// allowance is the number of tool calls until a fold, or 0 for no limit. If rejects is set,
// the environment asks again after an answer without a tool call.
func newDesk(schemas []rollout.ToolSchema, evil string, allowance int, rejects bool) (*env.ToolEnv[desk], error) {
	type arguments struct {
		Word  string `json:"word"`
		Count int    `json:"count"`
	}
	lookUp := func(_ context.Context, _ env.Call[desk], a arguments) (string, error) {
		switch a.Word {
		case "missing":
			return "", env.Refuse("There is no entry for %q.", a.Word)
		case "evil":
			return evil, nil
		}
		return "owl: a bird of the night", nil
	}
	var tools []env.Tool[desk]
	for _, schema := range schemas {
		tools = append(tools, env.ReadTool(schema, lookUp))
	}
	return env.NewToolEnv(env.ToolConfig[desk]{
		Name:  "dictionary",
		Tools: tools,
		Open: func(context.Context, rollout.Task) (desk, []rollout.Message, error) {
			return 0, []rollout.Message{rollout.System("Answer with the help of the dictionary."), rollout.User("What is an owl?")}, nil
		},
		Answer:     func(desk, string) float64 { return 1 },
		AnswerEnds: !rejects,
		Nudge:      "Look it up before you answer.",
		Limits:     env.Limits{RoundCalls: allowance},
	})
}

// forgetful returns a context manager that only keeps the last messages after a fold.
func forgetful() (contexts.Manager, error) {
	return contexts.NewKeepRecent(3, contexts.StateCounter{})
}
