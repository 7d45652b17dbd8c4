package gateway

import (
	"cmp"
	"slices"
	"strings"

	"focus/cmd/internal/run/gateway/wire"
	"focus/rollout"
)

// A schema is shown to the model, and never enforced. If the chat template knows schemas, it shows them. Otherwise
// a note stands at the end of the request with which the format begins, changes or ends. All earlier ids stay then.

// The texts of notes. They are part of the rows, so a change of them changes what models learn.
const (
	askForObject = "Give your answer as one JSON object, without a code fence or any other text."
	askForSchema = "Give your answer as JSON that follows this schema, without a code fence or any other text:"
	formatEnded  = "The format that was asked for earlier does not apply any more."
)

// addFormat gives the format of a request to the chat template if that shows it, or else writes the instruction.
func (m *Model) addFormat(r *shaping, values variables) {
	const name = "response_format"
	format := r.Shape.Format
	if !format.JSON {
		return
	}
	if m.reads(name) && m.showsFormat(r, name) {
		values[name] = []byte(formatValue(format))
		return
	}
	r.instruction = askForObject
	if format.Schema != "" {
		r.instruction = askForSchema + "\n" + format.Schema
	}
	if format.Description != "" {
		r.instruction += "\n" + format.Description
	}
}

// showsFormat reports whether a format of the kind that r asks for reaches the prompt through a variable.
func (m *Model) showsFormat(r *shaping, name string) bool {
	if r.Shape.Format.Schema == "" {
		return m.tellsApart(r, name, `{"type": "text"}`, formatValue(wire.Format{}))
	}
	// A template that only says "answer in JSON" does not show a schema. So two schemas must give two prompts.
	return m.tellsApart(r, name, formatValue(wire.Format{Schema: `{"type": "object"}`}), formatValue(wire.Format{Schema: `{"type": "array"}`}))
}

// formatValue returns a format as Chat Completions writes it, which is how templates read it.
func formatValue(f wire.Format) string {
	if f.Schema == "" {
		return `{"type": "json_object"}`
	}
	description := ""
	if f.Description != "" {
		description = `"description": ` + jsonOf(f.Description) + ", "
	}
	return `{"type": "json_schema", "json_schema": {"name": ` + jsonOf(cmp.Or(f.Name, "response")) + ", " + description + `"schema": ` + f.Schema + `}}`
}

// note returns the text that the prompt of t has behind the last message of its request. It is empty if the
// prompt that t continues has asked for the same format.
func (t *turn) note() string {
	before := ""
	if t.anchor != nil {
		before = t.anchor.shaping.instruction
	}
	switch before {
	case t.shaping.instruction:
		return ""
	case "":
		return t.shaping.instruction
	}
	return strings.TrimSpace(formatEnded + " " + t.shaping.instruction)
}

// addNotes adds the notes of t and its anchors to the history of its request. The ids of the anchor have the first
// covered messages. It returns both as they are with the notes.
func (t *turn) addNotes(history []rollout.Message, covered int) ([]rollout.Message, int) {
	// The newest comes first, so that a new message does not move the places of the others.
	for u := t; u != nil; u = u.anchor {
		note := u.note()
		if note == "" {
			continue
		}
		end := u.lastMessage.depth()
		if last := &history[end-1]; last.Role != rollout.RoleAssistant {
			// A user message behind a result would make the template of Qwen3 drop all reasoning, and start a new row.
			last.Content += "\n\n" + note
			continue
		}
		history = slices.Insert(history, end, rollout.User(note))
		if end < covered {
			covered++
		}
	}
	return history, covered
}
