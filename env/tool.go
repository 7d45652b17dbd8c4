package env

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"

	"focus/internal/turn/scoring"
	"focus/rollout"
)

// Call is what a handler gets besides the arguments.
type Call[S any] struct {
	// State is the state before the call. Handlers do not change it.
	State S
	// Workspace belongs to the rollout; nil when there is none.
	Workspace rollout.Workspace
	// ID is the id that the model gave the call, often empty.
	ID string
}

// Effect is the result of a call.
type Effect[S any] struct {
	// State is the next state. A handler that changes nothing returns Call.State. If it is left out, the
	// state becomes zero, and a job warns.
	State S
	// Result is the text that the model reads.
	Result string
	// Reward is the reward of this call alone, without the outcome; nil means
	// that nobody computed it.
	Reward *float64
	// Outcome is the score of the whole episode; nil means that nobody computed
	// it.
	Outcome *float64
	// Done ends the episode. Stop is the reason; empty means
	// [rollout.StopEnvDone].
	Done bool
	Stop rollout.StopReason
	// MistakeTurn is new([rollout.ThisTurn]) if the reply with this call is where the rollout went wrong. It
	// becomes [rollout.Transition].MistakeTurn, unless an earlier call of the reply has named a turn.
	MistakeTurn *int

	// pictures stand in Result; see [Effect.WithPicture]. A slice would make the struct incomparable.
	pictures *[]rollout.PlacedPicture
	// metrics is a pointer for the same reason.
	metrics *rollout.Metrics
}

// WithMetrics returns e with numbers for the charts. If several calls of a reply have a name, the last counts.
func (e Effect[S]) WithMetrics(m rollout.Metrics) Effect[S] {
	if e.metrics != nil {
		m = e.metrics.With(m)
	}
	if len(m) > 0 {
		e.metrics = new(m)
	}
	return e
}

// Tool is a function that the model can call. S is the type of the state. Use
// [NewTool], [ReadTool] or [WriteTool] to make one.
//
// A handler returns [Refuse] for a mistake of the model. Any other error means
// that the environment broke. A handler must return soon after its context ends.
type Tool[S any] struct {
	Schema rollout.ToolSchema
	// Timeout is the time limit of one call; 0 means [Limits.CallTime].
	Timeout time.Duration
	// Final marks a tool that gives the answer. It also runs after the final
	// instruction, and it does not count against the call budget.
	Final bool
	// Unchecked passes any JSON object to the handler, also one that does not fit the schema.
	Unchecked bool

	concurrent bool
	run        func(context.Context, Call[S], json.RawMessage) (Effect[S], error)
	// noParameters says why the type of the arguments gave no schema.
	noParameters error
}

// NewTool makes a tool whose JSON schema comes from A, a struct with one field for each argument.
// The handler returns the text that the model reads, or an [Effect] if it changes the state,
// gives a reward or ends the episode. The tool runs alone, after the calls before it.
//
// The model sees the fields in their order, under their JSON names. The tag `jsonschema:"…"`
// describes a field. A field is required, unless it is a pointer or has the option omitempty or
// omitzero. A call with another argument is refused. [NewToolEnv] reports a type that has no schema.
//
// To write the schema by hand, for example with an enum, use [ReadTool] or [WriteTool].
func NewTool[S, A any, R string | Effect[S]](name, description string, handle func(context.Context, Call[S], A) (R, error)) Tool[S] {
	schema := rollout.ToolSchema{Name: name, Description: description}
	return WriteTool(schema, func(ctx context.Context, c Call[S], args A) (Effect[S], error) {
		result, err := handle(ctx, c, args)
		if text, ok := any(result).(string); ok {
			return Effect[S]{State: c.State, Result: text}, err
		}
		return any(result).(Effect[S]), err
	})
}

// ReadTool makes a tool that changes neither the state nor the workspace. Calls
// of such tools may run at the same time. The arguments are decoded into A.
// A schema without Parameters gets them from A, as in [NewTool].
func ReadTool[S, A any](schema rollout.ToolSchema, handle func(context.Context, Call[S], A) (string, error)) Tool[S] {
	t := WriteTool(schema, func(ctx context.Context, c Call[S], args A) (Effect[S], error) {
		result, err := handle(ctx, c, args)
		return Effect[S]{State: c.State, Result: result}, err
	})
	t.concurrent = true
	return t
}

// WriteTool makes a tool that may change the state or the workspace. It runs
// alone, after the calls before it. A schema without Parameters gets them from A,
// as in [NewTool].
func WriteTool[S, A any](schema rollout.ToolSchema, handle func(context.Context, Call[S], A) (Effect[S], error)) Tool[S] {
	t := Tool[S]{Schema: schema, run: decoded(handle)}
	if len(schema.Parameters) == 0 {
		t.Schema.Parameters, t.noParameters = parametersOf(reflect.TypeFor[A]())
	}
	return t
}

func decoded[S, A any](handle func(context.Context, Call[S], A) (Effect[S], error)) func(context.Context, Call[S], json.RawMessage) (Effect[S], error) {
	return func(ctx context.Context, c Call[S], raw json.RawMessage) (Effect[S], error) {
		var args A
		if err := json.Unmarshal(raw, &args); err != nil {
			return Effect[S]{}, &Refusal{Cause: CauseBadArguments, Text: decodeProblem(err)}
		}
		return handle(ctx, c, args)
	}
}

// decodeProblem describes a decoding error without names of Go types.
func decodeProblem(err error) string {
	if t, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && t.Field != "" {
		return fmt.Sprintf("%s cannot be a %s", t.Field, t.Value)
	}
	return "arguments do not fit"
}

// The causes of model-visible failures that a [ToolEnv] reports.
const (
	CauseUnknownTool   = "unknown_tool"
	CauseBadArguments  = "bad_arguments"
	causeToolPanic     = "tool_panic"
	CauseToolTimeout   = "tool_timeout"
	causeToolStuck     = "tool_stuck"
	CauseResultTooLong = "result_too_long"
	CauseRefused       = "tool_refused"
	causeBudgetSpent   = "calls_spent"
	causeTooManyCalls  = "too_many_calls"
	CauseInvalidAction = "invalid_action"
	causeNoCall        = "no_call"
	causeNotRun        = "not_run"
	CauseTimeLimit     = "time_limit"
	CauseSafetyLimit   = "safety_limit"
	CauseBadPicture    = "bad_picture"
)

// Refusal is an error that the model reads and can act on.
type Refusal struct {
	// Cause is a short identifier that never changes, so that refusals can be
	// counted.
	Cause string
	// Text is what the model reads.
	Text string
}

func (r *Refusal) Error() string { return r.Text }

// Refuse makes a [Refusal] of cause [CauseRefused].
func Refuse(format string, args ...any) error {
	return &Refusal{Cause: CauseRefused, Text: fmt.Sprintf(format, args...)}
}

// WithMistakeTurn returns a [Refusal] that also names a turn, as [Effect].MistakeTurn does. A plain refusal
// names none, because the model can recover from it.
func WithMistakeTurn(refusal error, turn *int) error {
	if refusal == nil || turn == nil {
		return refusal
	}
	return &scoring.MistakeError{Err: refusal, Turn: turn}
}

// ToolError means that a tool broke, and that the model's arguments are not the
// reason.
type ToolError struct {
	Tool string
	Err  error
}

func (e *ToolError) Error() string { return fmt.Sprintf("tool %s: %v", e.Tool, e.Err) }
func (e *ToolError) Unwrap() error { return e.Err }

// Cause returns the cause of the inner error, or "tool_broken" when it has none.
func (e *ToolError) Cause() string {
	if c, ok := errors.AsType[interface {
		error
		Cause() string
	}](e.Err); ok {
		return c.Cause()
	}
	return "tool_broken"
}
