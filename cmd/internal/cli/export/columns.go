package export

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"github.com/tidwall/gjson"

	"focus/dataset"
)

// valueType is the type of all values of a column.
type valueType int

const (
	typeText valueType = iota
	typeBool
	typeInt
	typeFloat
	// typeObject is only for columns of the file itself. Its value is a json.RawMessage.
	typeObject
)

// column is a column with one plain value in each row. That is nil, or a string, bool, int64 or float64.
type column struct {
	name     string
	of       valueType
	nullable bool
	// list says that the value is a []any of such values.
	list  bool
	value func(example) any
}

// survey reads all examples, because each row of a file must have the same columns.
func (c *Chosen) survey() error {
	split, hasKwargs := false, false
	hasOriginal := false
	types := map[string]valueType{}
	for e, err := range c.examples() {
		if err != nil {
			return err
		}
		// A request for notes quotes replies, so it must not be trained either.
		split = split || e.Kind == dataset.KindFold || slices.ContainsFunc(e.messages[:e.promptLen], isAssistant)
		hasKwargs = hasKwargs || e.Info.Task.TemplateKwargs != nil
		hasOriginal = hasOriginal || e.original != nil
		c.Rows++
		c.Notes += oneIf(e.Kind == dataset.KindFold)
		c.Pictures = c.Pictures || c.choice.Form != Steps && len(e.AllPictures()) > 0
		if c.choice.Columns {
			addTypes(types, taskValues(e))
		}
	}
	c.Split = split && c.choice.Form == Conversations
	c.columns = c.ownColumns()
	if hasKwargs && c.choice.Form != Steps {
		c.columns = append(c.columns, column{name: "chat_template_kwargs", of: typeObject, value: c.kwargsOf})
	}
	if hasOriginal {
		c.columns = append(c.columns, column{name: "original_messages", nullable: true, value: originalMessages})
	}
	taken := slices.Clone(reserved)
	for _, own := range c.columns {
		taken = append(taken, own.name)
	}
	c.columns = append(c.columns, taskColumns(types, taken)...)
	return nil
}

// messageColumns returns the names of the columns that are lists of messages.
func (c *Chosen) messageColumns() []string {
	switch {
	case c.choice.Form == Steps:
		return nil
	case c.choice.Form == Pairs:
		return []string{"prompt", "chosen", "rejected"}
	case c.Split:
		return []string{"messages", "prompt", "completion"}
	}
	return []string{"messages"}
}

// messageLists returns the values of [Chosen.messageColumns].
func (c *Chosen) messageLists(e example, messages []json.RawMessage) [][]json.RawMessage {
	switch {
	case c.choice.Form == Steps:
		return nil
	case c.choice.Form == Pairs:
		return [][]json.RawMessage{messages[:e.promptLen], messages[e.promptLen:e.pair.rejectedAt], messages[e.pair.rejectedAt:]}
	case c.Split:
		return [][]json.RawMessage{messages, messages[:e.promptLen], messages[e.promptLen:]}
	}
	return [][]json.RawMessage{messages}
}

func (c *Chosen) ownColumns() []column {
	tools := []column{{name: "tools", value: func(e example) any { return c.toolsOf(e) }}}
	origin := []column{
		{name: "task_id", value: func(e example) any { return string(e.TaskID) }},
		{name: "rollout_id", value: func(e example) any { return string(e.RolloutID) }},
		{name: "source", value: func(e example) any { return e.Info.Task.Source }},
	}
	score := []column{
		{name: "agent", value: func(e example) any { return e.Agent }},
		{name: "reward", of: typeFloat, nullable: true, value: func(e example) any {
			if e.Reward == nil {
				return nil
			}
			return *e.Reward
		}},
	}
	var kind []column
	if c.choice.Notes {
		kind = append(kind, column{name: "kind", value: func(e example) any { return string(e.Kind) }})
	}
	switch c.choice.Form {
	case Steps:
		return slices.Concat(stepColumns(), origin)
	case Pairs:
		return slices.Concat(tools, pairColumns(), origin, kind)
	}
	return slices.Concat(tools, origin, score, kind)
}

// kwargsOf returns all variables that the chat template had. It is never null, which TRL's trainers cannot unpack.
func (c *Chosen) kwargsOf(e example) any {
	all := map[string]json.RawMessage{}
	for _, object := range []json.RawMessage{c.choice.PolicyKwargs, e.Info.Task.TemplateKwargs} {
		for name, v := range gjson.ParseBytes(object).Map() {
			all[name] = json.RawMessage(v.Raw)
		}
	}
	text, _ := marshal(all) // the values were read from JSON
	return text
}

// reserved has the names of the file's own columns, and then those that change what TRL's SFTTrainer trains.
var reserved = []string{
	"messages", "prompt", "completion", "tools", "task_id", "rollout_id", "source", "agent", "reward", "kind", "images",
	"original_messages",
	"image", "text", "conversations", "chosen", "rejected", "label", "labels", "input_ids", "attention_mask",
	"completion_mask", "assistant_masks", "seq_lengths", "chat_template_kwargs",
}

// taskValues returns the columns of a task that are not null. The ground truth is `answer`.
func taskValues(e example) map[string]gjson.Result {
	values := gjson.ParseBytes(e.Info.Task.Meta).Map()
	if _, taken := values["answer"]; !taken {
		values["answer"] = gjson.ParseBytes(e.Info.Task.Truth)
	}
	maps.DeleteFunc(values, func(_ string, v gjson.Result) bool { return v.Type == gjson.Null })
	return values
}

// addTypes widens the type of each column, so that it holds one more value.
func addTypes(types map[string]valueType, values map[string]gjson.Result) {
	for name, v := range values {
		now := typeOf(v)
		switch before, known := types[name]; {
		case !known || before == now:
			types[name] = now
		case min(before, now) == typeInt:
			types[name] = typeFloat
		default:
			types[name] = typeText
		}
	}
}

func typeOf(v gjson.Result) valueType {
	if v.IsBool() {
		return typeBool
	}
	if _, err := strconv.ParseInt(v.Raw, 10, 64); err == nil {
		return typeInt
	}
	// A larger number, such as an answer with 30 digits, would lose digits as a float.
	if v.Type == gjson.Number && max(v.Num, -v.Num) < 1<<53 {
		return typeFloat
	}
	return typeText
}

func taskColumns(types map[string]valueType, taken []string) (all []column) {
	keys := slices.Sorted(maps.Keys(types))
	for _, key := range keys {
		name := key
		for slices.Contains(taken, name) || name != key && slices.Contains(keys, name) {
			name = "task_" + name
		}
		value := func(e example) any { return valueAs(types[key], taskValues(e)[key]) }
		all = append(all, column{name: name, of: types[key], nullable: true, value: value})
	}
	return all
}

// valueAs returns lists and objects as JSON text. Readers would merge their schemas.
func valueAs(t valueType, v gjson.Result) any {
	switch {
	case v.Type == gjson.Null:
		return nil
	case t == typeBool:
		return v.Bool()
	case t == typeInt:
		return v.Int()
	case t == typeFloat:
		return v.Num
	case v.Type == gjson.String:
		return v.Str
	}
	return v.Raw
}
