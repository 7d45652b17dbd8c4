package env_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/rollout"
)

type stateless = struct{}

// echoTool returns its decoded arguments as JSON.
func echoTool[A any]() env.Tool[stateless] {
	return env.NewTool("echo", "", func(_ context.Context, _ env.Call[stateless], a A) (string, error) {
		text, err := json.Marshal(a)
		return string(text), err
	})
}

func statelessEnv(tools ...env.Tool[stateless]) (*env.ToolEnv[stateless], error) {
	return env.NewToolEnv(env.ToolConfig[stateless]{Name: "plain", Tools: tools})
}

var promptedTask = rollout.Task{Messages: []rollout.Message{rollout.User("Go.")}}

func TestAToolGetsItsSchemaFromItsArguments(t *testing.T) {
	type place struct{ Y, X int }
	for _, c := range []struct {
		name string
		tool env.Tool[stateless]
		// schema is compared as text, because the model sees the order.
		schema, valid, invalid string
	}{
		{"no arguments", echoTool[struct{}](), `{"type":"object","properties":{},"additionalProperties":false}`, `{}`, `{"a":1}`},
		{
			"the order of fields", echoTool[*place](),
			`{"type":"object","properties":{"Y":{"type":"integer"},"X":{"type":"integer"}},"required":["Y","X"],"additionalProperties":false}`,
			`{"Y":1,"X":2}`, `{"Y":1}`,
		},
		{
			"a list has one type", echoTool[struct{ L [][]bool }](),
			`{"type":"object","properties":{"L":{"type":"array","items":{"type":"array","items":{"type":"boolean"}}}},"required":["L"],"additionalProperties":false}`,
			`{"L":[[true]]}`, `{"L":null}`,
		},
		{
			"a pointer is optional", echoTool[struct {
				At   *place `json:"at"`
				Skip func() `json:"-"`
			}](),
			`{"type":"object","properties":{"at":{"type":"object","properties":{"Y":{"type":"integer"},"X":{"type":"integer"}},"required":["Y","X"],"additionalProperties":false,"nullable":true}},"additionalProperties":false}`,
			`{"at":null}`, `{"at":3}`,
		},
		{
			"an embedded struct and a map", echoTool[struct {
				place
				M map[string][]int
			}](),
			`{"type":"object","properties":{"Y":{"type":"integer"},"X":{"type":"integer"},"M":{"type":"object","additionalProperties":{"type":"array","items":{"type":"integer"}}}},"required":["Y","X","M"],"additionalProperties":false}`,
			`{"Y":1,"X":2,"M":{"a":[3]}}`, `{"Y":1,"X":2,"M":{"a":3}}`,
		},
		{
			"types that decode themselves", echoTool[struct {
				A netip.Addr
				T time.Time
				N json.Number
				R json.RawMessage
			}](),
			`{"type":"object","properties":{"A":{"type":"string"},"T":{"type":"string","format":"date-time"},"N":{"type":"number"},"R":true},"required":["A","T","N","R"],"additionalProperties":false}`,
			`{"A":"127.0.0.1","T":"2020-01-02T03:04:05Z","N":1.5,"R":{"a":1}}`, `{"A":"x","T":"2020-01-02T03:04:05Z","N":1,"R":1}`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.schema, string(c.tool.Schema.Parameters))
			e, err := statelessEnv(c.tool)
			require.NoError(t, err)
			s := must(e.Reset(t.Context(), promptedTask)).Session
			assert.Equal(t, c.valid, stepOnce(e, s, oneCall("echo", c.valid)).Observations[0].Content)
			assert.Equal(t, env.CauseBadArguments, stepOnce(e, s, oneCall("echo", c.invalid)).Failure.Cause)
		})
	}
}

func TestArgumentsWithoutASchemaAreRefused(t *testing.T) {
	type Inner struct{ X int }
	type chain struct{ Next *chain }
	for want, tool := range map[string]env.Tool[stateless]{
		"the type string: use a struct":          echoTool[string](),
		"the type time.Time: use a struct":       echoTool[time.Time](),
		"field x: is not exported":               echoTool[struct{ x int }](),
		"field L: field C: JSON has no value":    echoTool[struct{ L []struct{ C chan int } }](),
		"no value of the type fmt.Stringer":      echoTool[struct{ S fmt.Stringer }](),
		"big.Int has its own UnmarshalJSON":      echoTool[struct{ N *big.Int }](),
		"field Inner: only a struct":             echoTool[struct{ *Inner }](),
		"cycle detected for type env_test.chain": echoTool[chain](),
		"field N: has the JSON option string": echoTool[struct {
			N int `json:"n,string"`
		}](),
		"a JSON name can be embedded": echoTool[struct {
			Inner `json:"inner"`
		}](),
	} {
		_, err := statelessEnv(tool)
		assert.ErrorContains(t, err, `tool "echo": `)
		assert.ErrorContains(t, err, want)

		tool.Schema.Parameters = json.RawMessage(`{}`)
		_, err = statelessEnv(tool)
		assert.NoError(t, err, "a schema by hand replaces the missing one: %s", want)
	}
}

func TestNewToolKeepsTheStateOrTakesTheEffect(t *testing.T) {
	show := env.NewTool("show", "", func(_ context.Context, c env.Call[int], _ struct{}) (string, error) {
		return fmt.Sprint(c.State), nil
	})
	add := env.NewTool("add", "", func(_ context.Context, c env.Call[int], a struct{ N int }) (env.Effect[int], error) {
		return env.Effect[int]{State: c.State + a.N, Result: "added", Reward: new(0.5)}, nil
	})
	e := must(env.NewToolEnv(env.ToolConfig[int]{
		Tools: []env.Tool[int]{show, add},
		Open:  func(context.Context, rollout.Task) (int, []rollout.Message, error) { return 7, nil, nil },
	}))
	none := json.RawMessage(`{}`)
	tr := stepOnce(e, must(e.Reset(t.Context(), promptedTask)).Session, rollout.Calls{Calls: []rollout.ToolCall{
		{Name: "show", Arguments: none}, {Name: "add", Arguments: json.RawMessage(`{"N":2}`)}, {Name: "show", Arguments: none},
	}})
	assert.Equal(t, "7", tr.Observations[0].Content)
	assert.Equal(t, "9", tr.Observations[2].Content)
	assert.Equal(t, new(0.5), tr.Reward)
}

// A handler that returns a text may still write to the workspace.
func TestCallsOfNewToolRunOneAfterAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := must(statelessEnv(env.NewTool("wait", "", func(context.Context, env.Call[stateless], struct{}) (string, error) {
			time.Sleep(time.Second)
			return "", nil
		})))
		wait := rollout.ToolCall{Name: "wait", Arguments: json.RawMessage(`{}`)}
		began := time.Now()
		stepOnce(e, must(e.Reset(t.Context(), promptedTask)).Session, rollout.Calls{Calls: []rollout.ToolCall{wait, wait}})
		assert.Equal(t, 2*time.Second, time.Since(began))
	})
}

func TestWithoutOpenTheRowGivesThePrompt(t *testing.T) {
	e := must(statelessEnv())
	assert.Equal(t, promptedTask.Messages, must(e.Reset(t.Context(), promptedTask)).Messages)
	assert.ErrorContains(t, e.CheckTask(t.Context(), rollout.Task{}), "no prompt")
}

func TestAnswerEndsWithoutAnswerWarns(t *testing.T) {
	cfg := env.ToolConfig[stateless]{AnswerEnds: true}
	assert.Contains(t, must(env.NewToolEnv(cfg)).Abilities().Warnings()[0], "set Answer")
	cfg.Answer = func(stateless, string) float64 { return 0 }
	assert.Empty(t, must(env.NewToolEnv(cfg)).Abilities().Warnings())
}
