package parsertest

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"focus/internal/testkit/parsecases"
	"focus/parser"
	"focus/rollout"
)

// Sample is a reply and its expected status.
type Sample struct {
	Name     string
	Text     string
	Thinking bool
	Tools    []rollout.ToolSchema
	Want     rollout.ParseStatus
	// EmptyBody is true if a call may have no text for its arguments. The first part of a
	// reply can then be a complete call.
	EmptyBody bool
}

// Run checks p on every sample. There should be one sample for each status that p can
// return.
func Run(t *testing.T, p parser.Parser, samples []Sample) {
	t.Helper()
	if len(samples) == 0 {
		t.Fatal("parsertest: no samples")
	}
	for _, s := range samples {
		t.Run(s.Name, func(t *testing.T) {
			whole := Bytes(s)
			got := p.Parse(whole)
			if got.Status != s.Want {
				t.Fatalf("status: got %s, want %s\ntext %q", got.Status, s.Want, s.Text)
			}
			check(t, p, whole)
			cuts(t, p, whole)
			segments(t, p, whole)
			terminator(t, p, whole)
			beginnings(t, p, whole, s.EmptyBody)
			noise(t, p, whole)
		})
	}
}

// Bytes returns a sample as a reply with one id per byte, ended by a stop id without
// text.
func Bytes(s Sample) parser.Reply {
	r := parser.Reply{Text: s.Text, Finish: rollout.FinishStop, Matched: parsecases.Stop, Tools: s.Tools, Thinking: s.Thinking}
	r.Tokens, r.Ends = parsecases.IDs(s.Text)
	return r
}

// Chunks returns the same reply with its text split at random into ids of up to width
// bytes. Some ids have no text.
func Chunks(r parser.Reply, rng *rand.Rand, width int) parser.Reply {
	r.Tokens, r.Ends = nil, nil
	for end := 0; end < len(r.Text); {
		if rng.IntN(8) > 0 {
			end = min(end+1+rng.IntN(width), len(r.Text))
		}
		r.Tokens, r.Ends = append(r.Tokens, rollout.TokenID(rng.IntN(50))), append(r.Ends, end)
	}
	if r.Matched >= 0 {
		r.Tokens, r.Ends = append(r.Tokens, r.Matched), append(r.Ends, len(r.Text))
	}
	return r
}

// Check returns an error if the result contradicts itself or the reply.
func Check(p parser.Parser, r parser.Reply) error {
	got := p.Parse(r)
	if again := p.Parse(r); !reflect.DeepEqual(got, again) {
		return fmt.Errorf("two results for one reply:\n%+v\n%+v", got, again)
	}
	if got.Action == nil {
		return fmt.Errorf("no action")
	}
	kind := got.Action.Kind()
	if kind != rollout.ActionInvalid && !slices.Contains(p.Abilities().Kinds, kind) {
		return fmt.Errorf("a %s action, which is not one of %v", kind, p.Abilities().Kinds)
	}
	if got.Message.Role != rollout.RoleAssistant || !slices.Equal(got.Message.Sampled, r.Tokens) {
		return fmt.Errorf("the message is not the sampled assistant message: %+v", got.Message)
	}
	if err := checkAttempts(got, r); err != nil {
		return err
	}
	if err := checkAction(got); err != nil {
		return err
	}
	if r.Finish != rollout.FinishStop && kind == rollout.ActionToolCalls {
		return fmt.Errorf("calls run after finish %q", r.Finish)
	}
	return nil
}

func check(t *testing.T, p parser.Parser, r parser.Reply) {
	t.Helper()
	if err := Check(p, r); err != nil {
		t.Fatalf("%v\ntext %q before %q finish %s", err, r.Text, r.Before, r.Finish)
	}
}
