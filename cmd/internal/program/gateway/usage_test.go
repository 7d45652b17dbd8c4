package gateway

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/tidwall/gjson"

	"focus/policy/scripted"
)

func TestAResponseCountsItsReasoning(t *testing.T) {
	r := open(t)
	r.willSay("<think>\nhm, hm</think>\n\nhm, hm")
	_, answer := post(t.Context(), r.session, "/v1/responses", obj{"input": "hi"})
	assert.EqualValues(t, len(scripted.Encode("<think>\nhm, hm")), gjson.Get(answer, "usage.output_tokens_details.reasoning_tokens").Int())
}

func TestAProgramWithTheFieldFunctionsHasOneRow(t *testing.T) {
	r := open(t)
	functions := []obj{{"name": "f"}}
	first := r.ask(call("{}")+call(`{"a": 1}`), obj{"functions": functions, "messages": []obj{user("hi")}})
	assert.Equal(t, obj{"name": "f", "arguments": "{}"}, first["function_call"])
	r.ask("done", obj{"functions": functions, "messages": []obj{user("hi"), first, {"role": "function", "name": "f", "content": "found"}}})
	assert.Contains(t, r.prompt(), "found")
	f := r.end()
	assert.Equal(t, []row{mainRow(2)}, f.rows())
	assert.Zero(t, f.Counts["unknown_results"])
}
