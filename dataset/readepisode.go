package dataset

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/internal/turn/outline"
	"focus/rollout"
)

// errOutline says that the stored outline of an episode refers to something that the rollout's rows do not have.
var errOutline = fmt.Errorf("%w: info.volatile.outline does not fit the rows", ErrDamaged)

// episodeReader reads the episodes of a run's rollouts in order. python/focus_rollouts/_reading/_stored.py has the same rules.
type episodeReader struct {
	// columns is the row of the task, which only the first rollout of the group stores.
	columns json.RawMessage
	group   rollout.GroupID
	// row and truth are the decoded columns and ground truth of task. The episodes of a group share their strings.
	task  TaskInfo
	row   map[string]any
	truth any
}

func (r *episodeReader) read(rows []*Sample) (*Episode, error) {
	last := rows[len(rows)-1]
	if last.Info.Volatile == nil || last.Info.Volatile.Outline == nil {
		return nil, ErrNoEpisode
	}
	var o outline.Outline
	if err := json.Unmarshal(last.Info.Volatile.Outline, &o); err != nil {
		return nil, err
	}
	if o.Row != nil || last.GroupID != r.group {
		r.columns = o.Row
		r.group = last.GroupID
		r.row = nil
	}
	if task := last.Info.Task; r.row == nil || !r.task.equal(task) {
		r.task = task
		r.row = rowOfTask(r.columns, task.Meta)
		r.truth = decoded(task.Truth)
	}
	e := &Episode{
		RolloutID: last.RolloutID, GroupID: last.GroupID, TaskID: last.TaskID, Branch: last.Branch,
		Row: cloned(r.row).(map[string]any), Truth: cloned(r.truth),
		Output: last.Info.Volatile.Output, Notes: o.Notes, Folds: o.Folds, Tokens: o.Tokens, QuestionTokens: o.QuestionTokens,
		Value: last.Info.Estimate, StopReason: last.StopReason, Truncated: last.Truncated, Hinted: last.Info.Hinted,
	}
	e.setRewards(last, &o)
	return e, e.setConversation(rows, &o)
}

func (e *Episode) setRewards(last *Sample, o *outline.Outline) {
	e.Reward = last.Reward
	e.Rewards = map[string]*float64{}
	e.Extras = map[string]any{}
	for _, part := range last.Info.Rewards {
		e.Rewards[part.Name] = part.Value
		if part.Extra != nil {
			e.Extras[part.Name] = decoded(part.Extra)
		}
	}
	// If agents are scored separately, the row has its own agent's rewards, so take the rewards of the whole rollout
	// instead.
	if last.Info.AgentRewards != nil {
		e.Reward = last.Info.RolloutReward
		for name := range e.Rewards {
			e.Rewards[name] = o.Rewards[name]
		}
	}
}

func (e *Episode) setConversation(rows []*Sample, o *outline.Outline) error {
	messages, err := messagesOfPieces(rows, o.Messages)
	if err != nil {
		return err
	}
	main, hasMain := within(messages, 0, len(messages)-o.Aside)
	prompt, hasPrompt := within(messages, 0, o.Prompt)
	if !hasMain || !hasPrompt || o.Answer >= len(messages) {
		return errOutline
	}
	e.Messages = main
	e.Prompt = prompt
	if o.Answer >= 0 {
		e.Answer = messages[o.Answer].Content
	}
	for _, outlined := range o.Turns {
		t, err := readTurn(rows, messages, outlined)
		if err != nil {
			return err
		}
		e.Turns = append(e.Turns, t)
	}
	return nil
}

func messagesOfPieces(rows []*Sample, pieces []outline.Piece) (all []rollout.Message, err error) {
	byRow := make([][]rollout.Message, len(rows))
	for _, p := range pieces {
		if p.Message != nil {
			all = append(all, *p.Message)
			continue
		}
		if p.Row < 0 || p.Row >= len(rows) {
			return nil, errOutline
		}
		if byRow[p.Row] == nil {
			byRow[p.Row], err = decodeMessages(rows[p.Row].Messages)
		}
		quoted, fits := within(byRow[p.Row], p.Start, p.End)
		if !fits || err != nil {
			return nil, errors.Join(errOutline, err)
		}
		all = append(all, quoted...)
	}
	for i := range all {
		all[i].ToolCalls = withWrittenArguments(all[i].ToolCalls)
	}
	return all, nil
}

// withWrittenArguments restores the arguments of tool calls that are stored as a JSON string. They are stored so
// because the model's arguments need not be valid JSON.
func withWrittenArguments(calls []rollout.ToolCall) []rollout.ToolCall {
	calls = slices.Clone(calls)
	for i, c := range calls {
		if text, isText := decoded(c.Arguments).(string); isText {
			calls[i].Arguments = json.RawMessage(text)
		}
	}
	return calls
}

func readTurn(rows []*Sample, messages []rollout.Message, o outline.Turn) (Turn, error) {
	own, fits := within(messages, o.At, o.At+1+o.Observations)
	if !fits || len(own) == 0 {
		return Turn{}, errOutline
	}
	t := Turn{Message: own[0], Observations: own[1:], Given: o.Given, Agent: o.Agent, Delegated: o.Delegated, Reward: o.Reward}
	t.Calls = callsWithResults(t.Message, t.Observations)
	switch len(o.Text) {
	case 1:
		t.Text = o.Text[0]
	case 3:
		t.Text = strings.Join([]string{o.Text[0], t.Message.Reasoning, o.Text[1], t.Message.Content, o.Text[2]}, "")
	default:
		t.Text = t.Message.Content
	}
	return t, t.setSegments(rows, o.Segments)
}

func (t *Turn) setSegments(rows []*Sample, segments []outline.Segment) error {
	rest := []rune(t.Text)
	for i, s := range segments {
		if s.Row < 0 || s.Row >= len(rows) || s.Turn < 0 || s.Turn >= len(rows[s.Row].Info.Turns) {
			return errOutline
		}
		info := rows[s.Row].Info.Turns[s.Turn]
		logprobs, hasTokens := within(rows[s.Row].Logprobs, info.At, info.At+info.N)
		text, hasText := within(rest, 0, s.Characters)
		if !hasTokens || !hasText {
			return errOutline
		}
		rest = rest[len(text):]
		segment := Segment{Text: string(text), Tokens: info.N, Node: info.Node}
		switch {
		case s.Text != nil:
			segment.Text = *s.Text
		case len(segments) == 1:
			segment.Text = t.Text
		}
		if i == 0 {
			t.PromptTokens = info.At // a row begins with the whole prompt of each of its turns
		}
		t.Segments = append(t.Segments, segment)
		t.Tokens += info.N
		t.Logprobs = append(t.Logprobs, logprobs...)
	}
	if slices.ContainsFunc(segments, func(s outline.Segment) bool { return s.NoLogprobs }) {
		t.Logprobs = nil
	}
	return nil
}

func callsWithResults(reply rollout.Message, observations []rollout.Message) (calls []Call) {
	unused := slices.Clone(observations)
	for _, c := range reply.ToolCalls {
		call := Call{Name: c.Name}
		call.Arguments, _ = decoded(c.Arguments).(map[string]any)
		// Tool results without ids answer the calls in their order.
		answers := func(m rollout.Message) bool {
			return m.Role == rollout.RoleTool && (m.ToolCallID == c.ID || m.ToolCallID == "")
		}
		if at := slices.IndexFunc(unused, answers); at >= 0 {
			call.Result = new(unused[at])
			unused = slices.Delete(unused, at, at+1)
		}
		calls = append(calls, call)
	}
	return calls
}

// rowOfTask merges the stored columns of a task with its Meta, which has most of the columns that were too large to
// store.
func rowOfTask(columns, meta json.RawMessage) map[string]any {
	row := map[string]any{}
	for _, text := range []json.RawMessage{meta, columns} {
		object, _ := decoded(text).(map[string]any)
		maps.Copy(row, object)
	}
	return row
}

// decoded returns the value of a JSON text, or nil if it is not JSON.
func decoded(text json.RawMessage) (value any) {
	if !json.Valid(text) {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	_ = d.Decode(&value) // the JSON was checked above
	return value
}

// cloned returns decoded JSON with new lists and objects, so that the caller may change it.
func cloned(value any) any {
	switch v := value.(type) {
	case map[string]any:
		object := make(map[string]any, len(v))
		for name, member := range v {
			object[name] = cloned(member)
		}
		return object
	case []any:
		list := make([]any, len(v))
		for i, item := range v {
			list[i] = cloned(item)
		}
		return list
	}
	return value
}

// within returns list[start:end], and false if the list does not have that range.
func within[T any](list []T, start, end int) ([]T, bool) {
	if start < 0 || end < start || end > len(list) {
		return nil, false
	}
	return list[start:end:end], true
}
