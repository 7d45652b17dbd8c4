package reward

import (
	"cmp"
	"encoding/json"
	"fmt"

	"focus/internal/client/service"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// request is what an HTTP service and a command get.
type request struct {
	Samples []sample `json:"samples"`
}

type sample struct {
	Task       rollout.TaskID       `json:"task"`
	Prompt     []message            `json:"prompt"`
	Completion []message            `json:"completion"`
	Text       string               `json:"text"`
	Reply      string               `json:"reply"`
	Truth      json.RawMessage      `json:"truth"`
	Row        json.RawMessage      `json:"row"`
	Stop       rollout.StopReason   `json:"stop"`
	Truncated  bool                 `json:"truncated"`
	FirstTurn  int                  `json:"first_turn,omitempty"`
	Output     *string              `json:"output,omitempty"`
	Agents     map[string][]message `json:"agents,omitempty"`
	Notes      []string             `json:"notes,omitempty"`
	TurnAgents []string             `json:"turn_agents,omitempty"`
}

func requestOf(samples []Sample) request {
	r := request{Samples: make([]sample, len(samples))}
	for i, s := range samples {
		r.Samples[i] = sample{
			Task: s.Task.ID, Prompt: whole(s.Prompt), Completion: whole(s.Completion), Text: *cmp.Or(s.Chosen, &s.Text), Reply: s.Answer(),
			Truth: s.Task.OriginalTruth(), Row: s.Task.Row, Stop: s.Stop, Truncated: s.Truncated, FirstTurn: s.FirstTurn,
			Output: s.Output, Agents: agentsOf(s), Notes: s.Notes, TurnAgents: s.TurnAgents,
		}
	}
	return r
}

// message is a message as chat templates and OpenAI-compatible servers have it.
type message struct {
	rollout.Message
	ToolCalls []toolCall    `json:"tool_calls,omitempty"`
	Pictures  []wirePicture `json:"pictures,omitempty"`
}

type toolCall struct {
	ID       string `json:"id,omitempty"`
	Type     string `json:"type"`
	Function struct {
		Name      string          `json:"name"`
		Arguments json.RawMessage `json:"arguments"`
	} `json:"function"`
}

// whole joins the segments of messages that were sampled in several requests.
func whole(messages []rollout.Message) []message {
	out := make([]message, len(messages))
	for i, m := range messages {
		out[i].Message = m.Whole()
		for _, p := range m.Pictures {
			out[i].Pictures = append(out[i].Pictures, wirePicture{PlacedPicture: p})
		}
		for _, c := range out[i].Message.ToolCalls {
			call := toolCall{ID: c.ID, Type: "function"}
			call.Function.Name, call.Function.Arguments = c.Name, c.Arguments
			out[i].ToolCalls = append(out[i].ToolCalls, call)
		}
	}
	return out
}

// readScores reads the answer to a request with these samples. The failure concerns all of them.
func readScores(text []byte, samples []Sample, outages blame.Outages) ([]Score, *rollout.Failure) {
	n := len(samples)
	var answer struct {
		Scores []json.RawMessage `json:"scores"`
	}
	if err := service.Decode(text, &answer); err != nil {
		return nil, broke(CauseNotANumber, `want {"scores": [...]}, got %s`, service.Excerpt(text))
	}
	if len(answer.Scores) != n {
		return nil, broke(CauseWrongLength, "the answer has %d scores for %d rollouts: %s", len(answer.Scores), n, service.Excerpt(text))
	}
	out := make([]Score, n)
	for i, raw := range answer.Scores {
		read := func(raw json.RawMessage) Score {
			return readScore(raw, func(text string) blame.Verdict { return outages.OfText(text, said(samples[i:i+1])) })
		}
		if samples[i].Agents != nil {
			out[i] = readProgramScore(raw, read)
		} else {
			out[i] = read(raw)
		}
	}
	return out, nil
}

// readScore reads a number, null, or an object with a score. The other keys of the object
// explain the score. An object with an error has no score.
func readScore(raw json.RawMessage, verdict func(string) blame.Verdict) Score {
	var s Score
	keys := map[string]json.RawMessage{}
	if raw[0] == '{' {
		if err := json.Unmarshal(raw, &keys); err != nil {
			return Score{Failure: textBroke(CauseNotANumber, "%v", err)}
		}
		if e, ok := keys["error"]; ok && string(e) != "null" {
			return Score{Failure: blame.Failure(verdict(string(e)), CauseRaised, fmt.Errorf("the reward reports an error: %s", service.Excerpt(e)))}
		}
		score, ok := keys["score"]
		if !ok {
			return Score{Failure: textBroke(CauseNotANumber, `the object has no key "score": %s`, service.Excerpt(raw))}
		}
		raw = score
		delete(keys, "score")
	}
	if len(keys) > 0 {
		s.Extra = object(keys)
	}
	switch string(raw) {
	case "null":
		return s
	case "true":
		raw = json.RawMessage("1")
	case "false":
		raw = json.RawMessage("0")
	}
	v, err := service.Number(raw)
	if err != nil {
		return Score{Extra: s.Extra, Failure: textBroke(CauseNotANumber, "%v", err)}
	}
	s.Value = &v
	return s
}

// object writes a JSON object with sorted keys.
func object[V any](keys map[string]V) json.RawMessage {
	b, err := json.Marshal(keys)
	if err != nil {
		panic(err) // V is text, or JSON that was read
	}
	return b
}
