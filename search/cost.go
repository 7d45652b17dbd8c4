package search

import (
	"fmt"
	"strings"
	"time"
)

// Cost is what expansions take, or may take. In a limit, zero means no limit.
type Cost struct {
	// Leaves is the number of rollouts that ended and of expansions that failed.
	Leaves int `yaml:"leaves" json:"leaves"`
	// Turns is the number of requests for a reply, also of those for folds.
	Turns int `yaml:"turns" json:"turns"`
	// GeneratedTokens is the number of sampled tokens. Tokens of a shared prefix count once.
	GeneratedTokens int `yaml:"generated_tokens" json:"generated_tokens"`
	// PromptTokens is the number of prompt tokens that were sent, cached or not.
	PromptTokens int `yaml:"prompt_tokens" json:"prompt_tokens"`
	// ToolCalls is the number of tool calls, also of those that are repeated to rebuild an environment.
	ToolCalls int `yaml:"tool_calls" json:"tool_calls"`
	// WallTime is the sum of the times of all expansions, such as 10m. It is not known in advance, so
	// running expansions can exceed the limit. A run with this limit is not reproducible.
	WallTime time.Duration `yaml:"wall_time" json:"wall_time_ns"`
}

func (c Cost) axes() [6]int64 {
	return [6]int64{int64(c.Leaves), int64(c.Turns), int64(c.GeneratedTokens), int64(c.PromptTokens), int64(c.ToolCalls), int64(c.WallTime)}
}

var axisNames = [6]string{"leaves", "turns", "generated_tokens", "prompt_tokens", "tool_calls", "wall_time"}

func fromAxes(a [6]int64) Cost {
	return Cost{int(a[0]), int(a[1]), int(a[2]), int(a[3]), int(a[4]), time.Duration(a[5])}
}

// Plus adds two costs.
func (c Cost) Plus(d Cost) Cost { return combine(c, d, 1) }

func (c Cost) minus(d Cost) Cost { return combine(c, d, -1) }

func combine(c, d Cost, sign int64) Cost {
	a, b := c.axes(), d.axes()
	for i := range a {
		a[i] += sign * b[i]
	}
	return fromAxes(a)
}

// Validate reports each number below 0.
func (c Cost) Validate() error {
	var bad []string
	for i, v := range c.axes() {
		if v < 0 {
			bad = append(bad, fmt.Sprintf("%s is %d, must be at least 0", axisNames[i], v))
		}
	}
	if len(bad) > 0 {
		return fmt.Errorf("%s", strings.Join(bad, "; "))
	}
	return nil
}

// budget is a limit, what was used of it and what is reserved. The zero budget
// has no limit.
type budget struct {
	limit, used, reserved Cost
}

// fits reports whether c can be reserved. If not, axis names the first limit
// that is too small.
func (b *budget) fits(c Cost) (axis string, ok bool) {
	limit, used, reserved, want := b.limit.axes(), b.used.axes(), b.reserved.axes(), c.axes()
	for i := range limit {
		if limit[i] > 0 && (used[i]+reserved[i]+want[i] > limit[i] || used[i] >= limit[i]) {
			return axisNames[i], false
		}
	}
	return "", true
}

// reserve reserves c. Call fits first.
func (b *budget) reserve(c Cost) { b.reserved = b.reserved.Plus(c) }

// commit replaces a reservation by the actual cost.
func (b *budget) commit(reserved, actual Cost) {
	b.reserved = b.reserved.minus(reserved)
	b.used = b.used.Plus(actual)
}
