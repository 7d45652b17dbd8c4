package reward

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"focus/internal/client/chatapi"
	"focus/internal/turn/content"
	"focus/rollout"
)

// material is what the judge reads. It is sent as JSON, so that no text of the policy can pose as another part.
// It has no reasoning: a policy would learn to write that for the judge.
type material struct {
	Prompt     []rollout.Message          `json:"prompt"`
	Completion []rollout.Message          `json:"completion"`
	Output     string                     `json:"output,omitempty"`
	Truth      json.RawMessage            `json:"correct_answer,omitempty"`
	Task       map[string]json.RawMessage `json:"task,omitempty"`
}

// episode returns what the judge reads of a sample, with its images.
func (j modelJudge) episode(s Sample) (chatapi.Episode, error) {
	columns, err := j.columns(s.Task)
	if err != nil {
		return chatapi.Episode{}, err
	}
	completion := make([]rollout.Message, len(s.Completion))
	for i, m := range s.Completion {
		completion[i] = m.Whole()
		completion[i].Reasoning = ""
	}
	var labels content.Labels
	m := material{Output: outputBesideReply(s), Task: columns}
	m.Prompt = labels.Messages(s.Prompt)
	m.Completion = labels.Messages(completion)
	m.Truth = withLabels(&labels, truthOf(s.Task))
	for _, name := range slices.Sorted(maps.Keys(columns)) {
		columns[name] = withLabels(&labels, columns[name])
	}
	whole, err := m.json()
	e := chatapi.Episode{WholeFirst: true, Write: func(c chatapi.Cut) string {
		if c == (chatapi.Cut{}) {
			return whole
		}
		text, _ := m.cut(c).json() // a shortened episode is valid JSON if the whole one is
		return text
	}}
	if !j.IgnoreMedia && len(labels.Pictures) > 0 {
		e.Pictures = labels.Pictures
		e.OfTask = m.labelsOfTask(labels.Pictures)
	}
	return e, err
}

// outputBesideReply returns the output of an agent program, unless that only repeats the last reply.
func outputBesideReply(s Sample) string {
	if s.Output == nil || strings.TrimSpace(*s.Output) == strings.TrimSpace(s.Answer()) {
		return ""
	}
	return strings.TrimSpace(*s.Output)
}

// labelsOfTask reports, for the label of each image, whether the image belongs to the task: to the prompt, the correct
// answer or a column.
func (m material) labelsOfTask(pictures []content.Labelled) map[string]bool {
	task, _ := material{Prompt: m.Prompt, Truth: m.Truth, Task: m.Task}.json() // this part is valid JSON if the whole episode is
	labels := map[string]bool{}
	for _, p := range pictures {
		labels[p.Label] = strings.Contains(task, p.Label)
	}
	return labels
}

// cut returns a copy of the judge's material with shorter texts. The correct answer and the columns stay whole: against
// half of an answer or of a rubric, a right reply could get 0.
func (m material) cut(c chatapi.Cut) material {
	m.Prompt, m.Completion = slices.Clone(m.Prompt), slices.Clone(m.Completion)
	for i, one := range m.Prompt {
		m.Prompt[i] = cutMessage(one, c.Task)
	}
	for i, one := range m.Completion {
		cut := c.Observation
		if one.Role == rollout.RoleAssistant {
			cut = c.Reply
		}
		m.Completion[i] = cutMessage(one, cut)
	}
	m.Output = c.Task(m.Output)
	return m
}

func cutMessage(m rollout.Message, cut func(string) string) rollout.Message {
	m.Content = cut(m.Content)
	m.ToolCalls = slices.Clone(m.ToolCalls)
	for i, call := range m.ToolCalls {
		if short := cut(string(call.Arguments)); len(short) < len(call.Arguments) {
			m.ToolCalls[i].Arguments, _ = json.Marshal(short) // shortened arguments are no JSON object, so they become a string
		}
	}
	return m
}

func (m material) json() (string, error) {
	var text strings.Builder
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	err := enc.Encode(m)
	return text.String(), err
}
