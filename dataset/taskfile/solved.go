package taskfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset/taskfile/internal/jsontext"
	"focus/rollout"
)

// without returns a JSON object without one column, and the value of that column. The name can be a dotted path into a
// nested object, even one that is stored as text.
func without(object gjson.Result, name string) (rest string, value gjson.Result) {
	head, deeper, nested := strings.Cut(name, ".")
	out := []byte{'{'}
	for k, v := range object.ForEach {
		if sameName(k.Str, name) {
			value = v
			continue
		}
		if nested && sameName(k.Str, head) && unquoted(v).IsObject() {
			v.Raw, value = without(unquoted(v), deeper)
			if v.Type == gjson.String { // the object was stored as a text, and stays one
				v.Raw = string(jsontext.AppendText(nil, v.Raw))
			}
		}
		out = append(asWritten(out, member{k.Str, v}), ',')
	}
	return string(jsontext.Closed(out, '}')), value
}

// solvedConversation returns the conversation of [Config].Solved, or nil if the row has none.
func (r *row) solvedConversation() (*rollout.Solved, error) {
	if unquoted(r.solved).Type == gjson.Null || r.solved.Raw == `""` {
		return nil, nil
	}
	messages, err := r.messageList(r.solved)
	if err != nil {
		return nil, r.bad(r.config.Solved+err.Error(), "write a solved conversation as a list of messages with role, content and tool_calls, or null")
	}
	if messages == nil {
		return nil, nil
	}
	return &rollout.Solved{Messages: messages}, nil
}

func (r *row) messageList(v gjson.Result) ([]rollout.Message, error) {
	v = unquoted(v)
	if v.IsObject() && v.Get("messages").Exists() { // the form of a line that `focus export` writes
		v = unquoted(v.Get("messages"))
	}
	if !v.IsArray() {
		return nil, fmt.Errorf(" is %s", clip(v.Raw))
	}
	return r.messages(v.Array())
}

// Messages reads a JSON list of messages that a run has written, in any of its formats.
func Messages(list []byte) ([]rollout.Message, error) {
	r := &row{config: &Config{}, verbatim: true}
	messages, err := r.messageList(gjson.ParseBytes(list))
	if err != nil {
		return nil, fmt.Errorf("messages%w", err)
	}
	if count(messages, fence) > 0 {
		return nil, errors.New("messages: a run writes no images as parts of the content")
	}
	return messages, nil
}

// storedPictures reads the pictures of a message that a run has written. They come without their bytes.
func (r *row) storedPictures(v gjson.Result) (pictures []rollout.PlacedPicture, err error) {
	switch {
	case r.verbatim:
		err = json.Unmarshal([]byte(v.Raw), &pictures)
	case v.Get("0.sha256").Exists() && !r.config.IgnoreMedia:
		err = errors.New("pictures has only the hashes of images, and a row needs their bytes or paths")
	}
	return pictures, err
}

// showSolvedPictures puts the pictures of the row into its solved conversation, as into its prompt.
func (r *row) showSolvedPictures(t rollout.Task, from Columns) (err error) {
	if t.Solved == nil {
		return nil
	}
	messages := t.Solved.Messages
	// A solved conversation that begins with the first reply has no place for the images of the prompt.
	if messages[0].Role == rollout.RoleAssistant && count(messages, emptyPart) == 0 {
		_, err = r.placeMarked(messages)
		return err
	}
	_, err = r.showPictures(messages, from)
	return err
}

// promptOfSolved returns the messages before the first reply of a row's solved conversation, if the row has no other
// prompt.
func (r *row) promptOfSolved() []rollout.Message {
	_, v := r.pick(r.config.Columns.Prompt, r.config.usualPrompts())
	if v.Exists() || r.template != nil {
		return nil
	}
	messages, _ := r.messageList(r.solved) // solvedConversation reports the error
	if i := slices.IndexFunc(messages, func(m rollout.Message) bool { return m.Role == rollout.RoleAssistant }); i >= 0 {
		return messages[:i:i]
	}
	return messages
}

// HasSolved reports whether some row has the column of [Config].Solved.
func (s *Set) HasSolved() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	head, _, _ := strings.Cut(s.config.Solved, ".")
	if s.solvedColumn {
		return true
	}
	if !among(s.columns)(head) {
		return false
	}
	// The name is a path such as extra_info.solved. The index knows only columns, so the rows are read.
	for i := range s.Len() {
		if s.seek(i) == nil && s.row.solved.Exists() {
			return true
		}
	}
	return false
}

// Written returns a row as its file has it, also with the column of [Config].Solved.
func (s *Set) Written(i int) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.seek(i)
	return []byte(s.row.whole), err
}
