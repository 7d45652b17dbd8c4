package agent

import (
	"focus/internal/turn/callid"
	"focus/rollout"
)

// numberCalls gives the tool calls of a new reply ids that no earlier call of the rollout has. It does nothing without
// [Config].UniqueCallIDs.
func (a *Agent) numberCalls(s *rollout.State, taken *Taken) {
	if !a.cfg.UniqueCallIDs || len(taken.Message.ToolCalls) == 0 {
		return
	}
	ids := callid.After(s)
	if q := a.cfg.question; q != nil && q.callsAfter != nil {
		ids.Join(*callid.After(q.callsAfter))
	}
	ids.Number(&taken.Message, &taken.Action)
	if taken.shown != nil {
		taken.shown.ToolCalls = taken.Message.ToolCalls
	}
}
