package gateway

import (
	"cmp"
	"slices"
	"strings"

	"focus/cmd/internal/program/gateway/wire"
	"focus/rollout"
)

// A JSON schema is shown to the model, and never enforced. If the chat template knows schemas, it shows them. Otherwise
// the gateway adds a note at the end of each request with which the format begins, changes or ends. So the token ids of
// all earlier turns stay valid.

// These are the texts of the notes that ask for a format. They are part of the training sequences, so a change of them
// changes what models learn.
const (
	askForObject = "Give your answer as one JSON object, without a code fence or any other text."
	askForSchema = "Give your answer as JSON that follows this schema, without a code fence or any other text:"
	formatEnded  = "The format that was asked for earlier does not apply any more."
)

// addFormat passes the response format of a request to the chat template as a variable, if the template shows it.
// Otherwise it sets the instruction that asks for the format.
func (m *Model) addFormat(r *shaping, values variables) {
	const name = "response_format"
	format := r.Shape.Format
	if !format.JSON {
		return
	}
	if m.readsVariable(name) && m.showsFormat(r, name) {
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

// showsFormat reports whether the chat template shows the model the format that a request asks for, if it gets that
// format in the variable with this name.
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

// formatNote returns the note about the response format that the prompt has behind the last message of the request. It
// is empty if the prompt that the turn continues has asked for the same format.
func (t *turn) formatNote() string {
	before := ""
	if earlier := t.continuedTurn(); earlier != nil {
		before = earlier.shaping.instruction
	}
	switch before {
	case t.shaping.instruction:
		return ""
	case "":
		return t.shaping.instruction
	}
	return strings.TrimSpace(formatEnded + " " + t.shaping.instruction)
}

// addFormatNotes adds the [turn.formatNote] of a turn, and of each turn that it continues, to the history of its
// request. covered is the number of messages that the anchor's token ids hold. It returns the new history and the new
// number.
func (t *turn) addFormatNotes(history []rollout.Message, covered int) ([]rollout.Message, int) {
	// The newest note is added first, so that an inserted message does not move the places of the older notes.
	for u := t; u != nil; u = u.continuedTurn() {
		note := u.formatNote()
		if note == "" {
			continue
		}
		end := u.promptEnd().depth()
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
