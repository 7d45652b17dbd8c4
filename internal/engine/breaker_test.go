package engine

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// A script has one word for each event: ok and fail for a rollout, paid and broke for a reward, a
// capital letter for a group that is held back, and rest for a time at which nothing plays. What the
// breaker decides stands in brackets after the event.
func TestBreakerScripts(t *testing.T) {
	for name, c := range map[string]struct {
		limit  int
		script string
	}{
		"a group waits for good rollouts and rewards": {3, "fail A ok ok paid paid[A]"},
		"groups keep their order":                     {3, "fail A ok paid fail B ok paid[A] ok paid[B]"},
		"failures in a row":                           {3, "ok fail A fail fail[3]"},
		"a good result ends the row":                  {3, "fail fail ok fail fail ok"},
		"good rollouts do not hide broken rewards":    {3, "ok broke ok broke ok broke[3]"},
		"no limit":                     {-1, "fail A[A] fail fail fail"},
		"an idle feed gets its groups": {9, "ok paid fail A fail B rest[A][B] ok"},
		"only failures":                {9, "fail A rest[1]"},
		"only broken rewards":          {9, "ok broke A rest[1]"},
		"the last tasks failed":        {9, "ok fail fail A fail rest[3]"},
	} {
		b, f := breaker[string]{limit: c.limit, margin: 2}, &rollout.Failure{}
		var got []string
		for _, word := range strings.Fields(c.script) {
			event, _, _ := strings.Cut(word, "[")
			verdict, groups := b.tripped, b.due
			switch event {
			case "ok":
				b.plays.add(nil)
			case "fail":
				b.plays.add(f)
			case "paid":
				b.rewards.add(nil)
			case "broke":
				b.rewards.add(f)
			case "rest":
				verdict, groups = func() error { return b.atRest(2) }, b.all
			default:
				b.hold(event)
			}
			if e, ok := errors.AsType[*GaveUpError](verdict()); ok {
				got = append(got, fmt.Sprintf("%s[%d]", event, e.InARow))
				break
			}
			for _, g := range groups() {
				event += "[" + g + "]"
			}
			got = append(got, event)
		}
		require.Equal(t, c.script, strings.Join(got, " "), name)
	}
}
