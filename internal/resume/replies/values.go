package replies

import (
	"context"
	"encoding/binary"
	"math"

	"focus/rollout"
)

// Estimates returns one value per state, or nil if the value is missing.
type Estimates func(ctx context.Context, states []rollout.State) []*float64

// Values answers from the log and asks a value model for the other states. Missing values are
// logged too. The text model identifies the model and its parameters, and prompt returns the
// next prompt of a state.
func (l *Log) Values(model string, prompt func(rollout.State) (rollout.Tokens, error), ask Estimates) Estimates {
	return func(ctx context.Context, states []rollout.State) []*float64 {
		out, names := make([]*float64, len(states)), make([]name, len(states))
		var unknown []rollout.State
		var at []int
		for i, s := range states {
			tokens, err := prompt(s)
			if err != nil {
				return ask(ctx, states)
			}
			names[i] = name{taskHash(string(s.Task.Key())), valueKey(model, s, tokens)}
			if payload, ok := l.loggedValue(names[i]); ok {
				out[i] = decodeValue(payload)
			} else {
				unknown, at = append(unknown, s), append(at, i)
			}
		}
		if len(unknown) == 0 {
			return out
		}
		values := ask(ctx, unknown)
		if len(values) != len(unknown) || ctx.Err() != nil {
			return nil // the caller counts them as missing
		}
		for i, v := range values {
			l.add(kindValue, names[at[i]], encodeValue(v))
			out[at[i]] = v
		}
		return out
	}
}

func (l *Log) loggedValue(n name) (payload []byte, ok bool) {
	if l.mustDecideAgain(n) {
		return nil, false
	}
	_, payload, ok = l.get(n, kindValue)
	return payload, ok
}

// encodeValue returns no bytes for a missing value.
func encodeValue(v *float64) []byte {
	if v == nil {
		return nil
	}
	return binary.LittleEndian.AppendUint64(nil, math.Float64bits(*v))
}

func decodeValue(b []byte) *float64 {
	if len(b) != 8 {
		return nil
	}
	v := math.Float64frombits(binary.LittleEndian.Uint64(b))
	return &v
}
