package replies

import (
	"slices"

	"focus/rollout"
)

// answer is one answer of the environment. The first messages of a session are observations too.
type answer struct {
	// Play names this play of the expansion, and After that of its parent. Only the first answer has them.
	Play  uint64 `json:"play,omitempty"`
	After uint64 `json:"after,omitempty"`
	// Turns is how many turns lie before the branch. It too is only in the first answer, and older logs lack it.
	Turns int `json:"turns,omitempty"`
	// Continues names the expansion whose session was taken over. Such a first answer stands for all of that one's.
	Continues string `json:"continues,omitempty"`
	// Question is the hash of what was asked.
	Question     uint64             `json:"question"`
	Observations []message          `json:"observations,omitempty"`
	Reward       *float64           `json:"reward,omitempty"`
	Outcome      *float64           `json:"outcome,omitempty"`
	Done         bool               `json:"done,omitempty"`
	Stop         rollout.StopReason `json:"stop,omitempty"`
	ToolCalls    int                `json:"tool_calls,omitempty"`
	Failure      *rollout.Failure   `json:"failure,omitempty"`
	Broke        bool               `json:"broke,omitempty"`
	Budget       Budget             `json:"budget,omitzero"`
	MistakeTurn  *int               `json:"mistake_turn,omitempty"`
	Metrics      rollout.Metrics    `json:"metrics,omitempty"`
	Hack         *rollout.Hack      `json:"hack,omitempty"`
	// Tools is nil unless the environment has named tools.
	Tools *[]tool `json:"tools,omitempty"`
}

// tool has the parameters of a schema as a text, because JSON changes their spaces.
type tool struct {
	Name        string `json:"name"`
	Description string `json:"description"`
	Parameters  string `json:"parameters"`
}

// message is a message with the exact bytes of its arguments, because JSON changes their spaces.
type message struct {
	rollout.Message
	Arguments [][]byte `json:"arguments,omitempty"`
}

func answerOf(question uint64, step Step) answer {
	tr := step.Transition
	out := answer{
		Question: question, Reward: tr.Reward, Outcome: tr.Outcome, Done: tr.Done, Stop: tr.Stop, ToolCalls: tr.ToolCalls, Failure: tr.Failure,
		Broke: tr.Broke, Budget: step.Budget, MistakeTurn: tr.MistakeTurn, Hack: tr.Hack,
		Metrics: tr.Metrics.With(nil), // JSON has no NaN
	}
	for _, m := range tr.Observations {
		logged := message{Message: m}
		for _, c := range m.ToolCalls {
			logged.Arguments = append(logged.Arguments, c.Arguments)
		}
		out.Observations = append(out.Observations, logged)
	}
	if tr.Tools != nil {
		tools := make([]tool, len(tr.Tools))
		for i, t := range tr.Tools {
			tools[i] = tool{t.Name, t.Description, string(t.Parameters)}
		}
		out.Tools = &tools
	}
	return out
}

// read returns the answer as the environment gave it.
func (a answer) read(action rollout.Action) Step {
	tr := &rollout.Transition{
		Action: action, Reward: a.Reward, Outcome: a.Outcome, Done: a.Done, Stop: a.Stop, ToolCalls: a.ToolCalls, Failure: a.Failure,
		Broke: a.Broke, MistakeTurn: a.MistakeTurn, Metrics: a.Metrics, Hack: a.Hack,
	}
	for _, m := range a.Observations {
		out := m.Message
		out.ToolCalls = slices.Clone(out.ToolCalls)
		for i := range out.ToolCalls {
			out.ToolCalls[i].Arguments = m.Arguments[i]
		}
		tr.Observations = append(tr.Observations, out)
	}
	if a.Tools != nil {
		tr.Tools = make([]rollout.ToolSchema, len(*a.Tools))
		for i, t := range *a.Tools {
			tr.Tools[i] = rollout.ToolSchema{Name: t.Name, Description: t.Description, Parameters: []byte(t.Parameters)}
		}
	}
	return Step{Transition: tr, Budget: a.Budget}
}
