package rewind

import (
	"encoding/json"
	"slices"
	"strings"

	"focus/internal/turn/content"
	"focus/rollout"
)

// material is what the judge reads. It has no reasoning, which is long and changes nothing in the environment.
type material struct {
	Prompt   []message `json:"prompt"`
	Turns    []turn    `json:"turns"`
	Stop     string    `json:"stop"`
	Reward   float64   `json:"reward"`
	Verifier []string  `json:"verifier,omitempty"`
	Solution string    `json:"reference_solution,omitempty"`
	Truth    string    `json:"correct_answer,omitempty"`

	labels content.Labels
}

type message struct {
	Role    rollout.Role `json:"role"`
	Content string       `json:"content"`
}

type turn struct {
	Turn  int      `json:"turn"`
	Agent string   `json:"agent,omitempty"`
	Reply string   `json:"reply,omitempty"`
	Calls []string `json:"tool_calls,omitempty"`
	Saw   []string `json:"saw,omitempty"`
}

func materialOf(c Case) material {
	m := material{Stop: string(c.Reason()), Solution: c.Solution, Truth: string(c.Task.Truth)}
	m.Reward, _ = c.Reward()
	episode := c.Episode()
	m.addTurns(episode)
	for _, r := range episode.Replies {
		if last := r.Turns[len(r.Turns)-1].Transition; last != nil && last.Report != "" {
			m.Verifier = append(m.Verifier, last.Report)
		}
	}
	if c.Settled != nil && c.Settled.Report != "" {
		m.Verifier = append(m.Verifier, c.Settled.Report)
	}
	for _, p := range c.Parts {
		if len(p.Extra) > 0 {
			m.Verifier = append(m.Verifier, p.Name+": "+string(p.Extra))
		}
	}
	return m
}

// addTurns adds the prompt and the numbered replies of an episode.
func (m *material) addTurns(e rollout.Episode) {
	prompts := map[int][]rollout.Message{0: e.Prompt}
	for _, c := range e.Conversations() {
		prompts[c.Replies[0].Number] = c.Prompt
	}
	for _, p := range prompts[0] {
		m.Prompt = append(m.Prompt, message{p.Role, m.labels.Text(p)})
	}
	replies := e.Numbered()
	severalAgents := slices.ContainsFunc(replies, func(r rollout.Reply) bool { return r.Agent != replies[0].Agent })
	for _, r := range replies {
		next := turn{Turn: r.Number, Reply: r.Content}
		if severalAgents {
			next.Agent = r.Agent
		}
		for _, call := range r.ToolCalls {
			next.Calls = append(next.Calls, call.Name+" "+string(call.Arguments))
		}
		// What follows a reply can be the prompt of another agent.
		next.Saw = m.contents(slices.Concat(r.Observations, prompts[r.Number+1]))
		m.Turns = append(m.Turns, next)
	}
}

func (m *material) contents(messages []rollout.Message) (texts []string) {
	for _, one := range messages {
		texts = append(texts, m.labels.Text(one))
	}
	return texts
}

func (m material) json() string {
	var text strings.Builder
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(m) // it has only texts and finite numbers
	return text.String()
}
