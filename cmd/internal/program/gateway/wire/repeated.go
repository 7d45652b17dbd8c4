package wire

import (
	"cmp"
	"encoding/json"
	"unique"

	"github.com/tidwall/gjson"
)

// repeated has the fields of a Responses request that the response must repeat.
type repeated struct {
	// tools and toolChoice are JSON. Each turn keeps them, and they seldom change, so equal ones share their memory.
	tools, toolChoice unique.Handle[string]
	parallelCalls     bool
}

func repeatedOf(top fields) repeated {
	orDefault := func(v gjson.Result, defaultValue string) unique.Handle[string] {
		if v.Type == gjson.Null {
			v.Raw = ""
		}
		return unique.Make(cmp.Or(v.Raw, defaultValue))
	}
	return repeated{
		tools:         orDefault(top["tools"], "[]"),
		toolChoice:    orDefault(top["tool_choice"], `"auto"`),
		parallelCalls: top["parallel_tool_calls"].Type != gjson.False,
	}
}

func (r repeated) fields() object {
	return object{
		"parallel_tool_calls", r.parallelCalls, "tool_choice", json.RawMessage(r.toolChoice.Value()), "tools", json.RawMessage(r.tools.Value()),
	}
}
