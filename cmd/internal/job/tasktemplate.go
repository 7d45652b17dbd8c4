package job

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/fault/notice"
	"focus/internal/fault/suggest"
	"focus/policy"
	"focus/rollout"
)

// kwargsColumn is the name of the dataset's column in which a row gives variables to the chat template, as in ms-swift
// and TRL's SFTTrainer.
const kwargsColumn = "chat_template_kwargs"

// withTemplate returns a task with the variables that its row and its source give the chat template. Until the policy
// is open, it only checks that the row's variables are well formed.
func (s *Source) withTemplate(t rollout.Task) (rollout.Task, error) {
	values, err := kwargsOfRow(t)
	if err != nil || s.model == nil || len(values)+len(s.kwargs) == 0 {
		return t, err
	}
	all := map[string]json.RawMessage{}
	maps.Copy(all, s.kwargs)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if why := s.model.whyUnknown(name); why != "" {
			// The same rows serve models with and without a switch for thinking, so this is no error.
			s.Plan.Warnings.WarnAbout(notice.TaskGuess, kwargsColumn+"."+name, fmt.Sprintf("%s: a value in %s has no effect: %s", t.Origin, kwargsColumn, why))
			continue
		}
		all[name] = values[name]
	}
	if len(all) == 0 {
		return t, nil
	}
	text, err := json.Marshal(all)
	if err != nil {
		return t, fmt.Errorf("%s: %s: %w", t.Origin, kwargsColumn, err)
	}
	t.TemplateKwargs = string(text)
	if _, err := s.model.of(t); err != nil {
		return t, fmt.Errorf("%s: %w", t.Origin, err)
	}
	return t, nil
}

// kwargsOfRow reads the variables for the chat template from a row. A null counts as absent, because Parquet gives each
// row the keys of all other rows.
func kwargsOfRow(t rollout.Task) (map[string]json.RawMessage, error) {
	var column gjson.Result
	// The row of a task folder can have 170 MB, so it is not copied.
	for _, name := range gjson.GetBytes(t.Row, "@keys").Array() {
		if column.Type == gjson.Null && strings.EqualFold(name.Str, kwargsColumn) {
			column = gjson.GetBytes(t.Row, name.Str)
		}
	}
	if column.String() == "" {
		return nil, nil
	}
	// In a CSV file, the cell is a text that holds the JSON object.
	var values map[string]json.RawMessage
	if json.Unmarshal([]byte(column.String()), &values) != nil {
		return nil, fmt.Errorf(`%s: %s is %.40s: write a JSON object, such as {"enable_thinking": false}`, t.Origin, kwargsColumn, column.Raw)
	}
	maps.DeleteFunc(values, func(_ string, v json.RawMessage) bool { return string(v) == "null" })
	return values, nil
}

// openTemplate gives a source the probed policy, and refuses variables in tasks.chat_template_kwargs that the policy's
// chat template does not have.
func (s *Source) openTemplate(model *taskModel) (err error) {
	s.model = model
	s.kwargs = map[string]json.RawMessage{}
	written := s.Plan.Config.Tasks.TemplateKwargs
	for _, name := range slices.Sorted(maps.Keys(written)) {
		if why := model.whyUnknown(name); why != "" {
			return fmt.Errorf("tasks.%s: %s", kwargsColumn, why)
		}
		s.kwargs[name], err = json.Marshal(written[name])
		if err != nil {
			return fmt.Errorf("tasks.%s: %s: %w", kwargsColumn, name, err)
		}
	}
	if _, err := s.withTemplate(rollout.Task{Origin: "tasks"}); err != nil {
		return err
	}
	first, err := s.withTemplate(s.first)
	if err == nil {
		s.first = first
	} else if !s.skips(err) {
		return err
	}
	return nil
}

// taskModel renders prompts with the job's policy and the chat template variables of each task.
type taskModel struct {
	policy policy.Policy
	can    *policy.Abilities
}

// prepare renders a conversation of a task.
func (m *taskModel) prepare(t rollout.Task, messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	p, err := m.of(t)
	if err != nil {
		return policy.Prompt{}, err
	}
	return p.Prepare(messages, tools)
}

// of returns the policy as it renders the prompts of a task.
func (m *taskModel) of(t rollout.Task) (policy.Policy, error) {
	if m.can.ForTask != nil {
		if p, err := m.can.ForTask(m.policy, t); p != nil || err != nil {
			return p, err
		}
	}
	return m.policy, nil
}

// whyUnknown says why a task cannot set a variable of the chat template. The result is empty if it can.
func (m *taskModel) whyUnknown(name string) string {
	switch {
	case m.can.ForTask == nil:
		return fmt.Sprintf("focus renders no chat template for this policy, so a task cannot set %.80q; use policy: {kind: server}", name)
	case !slices.Contains(m.can.Variables, name):
		return fmt.Sprintf("the chat template has no variable %.80q%s", name, suggest.Nearest(name, m.can.Variables))
	}
	return ""
}
