package job

import (
	"fmt"
	"slices"

	"focus/agent"
	contexts "focus/context"
	"focus/parser"
	"focus/rollout"
)

// fallBackToText tells the environment if no parser can read the model's tool calls, so that the environment can work
// with plain replies.
func (s *Source) fallBackToText() {
	fallBack := s.Env.Abilities().WithoutToolCalls
	// Another player may read the replies in its own way.
	if fallBack == nil || !s.Plan.Config.usesLoop() || readsCalls(s.agent) {
		return
	}
	notice := fallBack()
	if notice != "" && s.Plan.Notice != nil {
		_, _ = fmt.Fprintln(s.Plan.Notice, notice) // the job goes on if this line cannot be printed
	}
}

// readsCalls reports whether the agent loop finds tool calls in the replies of its policy.
func readsCalls(c agent.Config) bool {
	_, joinsSegments := contexts.SegmentationOf(c.Context)
	if m, ok := contexts.As[contexts.Defaulter](c.Context); ok && !joinsSegments && m.Defaults().Action == rollout.ActionTokenChunk {
		return false
	}
	p, _, err := parser.Choose(c.Parser, c.Policy.Abilities().Template, true)
	return err == nil && slices.Contains(p.Abilities().Kinds, rollout.ActionToolCalls)
}
