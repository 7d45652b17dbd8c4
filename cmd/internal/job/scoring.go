package job

import (
	"context"

	"focus/cmd/internal/job/method"
	"focus/rollout"
	"focus/search/value"
)

// ValueInPython returns the value model of a user's file.
func ValueInPython(v *method.Value) ValueModel {
	return ValueModel{python: v, Try: func(ctx context.Context, s rollout.State) error { return v.Rehearse(ctx, s.Seed) }}
}

// ValueInGo returns the value model of a Go function.
func ValueInGo(f value.Func) ValueModel { return ValueModel{function: f, ReadsPictures: true} }

func (m ValueModel) exists() bool { return m.Values != nil || m.valuesEveryNode() }

// valuesEveryNode reports whether the value model is a user's function in Python or Go. Such a function is also asked
// for the nodes at which rollouts end.
func (m ValueModel) valuesEveryNode() bool { return m.python != nil || m.function != nil }
