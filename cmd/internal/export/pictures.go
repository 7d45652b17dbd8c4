package export

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/picture"
	"focus/rollout"
)

// hasPictures reports whether a conversation that is written has a picture. A run without pictures is not read.
func (c *Chosen) hasPictures() (bool, error) {
	if _, err := os.Stat(filepath.Join(c.run.Dir, picture.Folder)); err != nil {
		return false, nil
	}
	for s, err := range c.conversations() {
		if err != nil {
			return false, err
		}
		if len(s.AllPictures()) > 0 {
			return true, nil
		}
	}
	return false, nil
}

// conversation is the columns `messages` and `images` of a row.
type conversation struct {
	messages json.RawMessage
	// images has the picture for each part {"type": "image"} that has none of its own, in order.
	images []rollout.Picture
}

// part is a part of a content, as chat templates read it.
type part struct {
	Type  string  `json:"type"`
	Text  *string `json:"text,omitempty"`
	Image string  `json:"image,omitempty"`
}

// conversationOf returns the messages of a row. In a file with pictures, every content is a list of parts: TRL
// would put all pictures before the first content of the user that is a text.
func (c *Chosen) conversationOf(s *dataset.Sample) (out conversation, err error) {
	if !c.pictures && len(s.AllPictures()) > 0 {
		return out, fmt.Errorf("rollout %s has pictures, but %s is missing: copy the whole folder of the run", s.RolloutID, filepath.Join(c.run.Dir, picture.Folder))
	}
	if !c.pictures {
		return conversation{messages: s.Messages}, nil
	}
	list, err := s.Conversation()
	if err != nil {
		return out, err
	}
	var messages []map[string]any
	for i, stored := range gjson.ParseBytes(s.Messages).Array() {
		m := map[string]any{}
		for key, value := range stored.ForEach {
			m[key.Str] = json.RawMessage(value.Raw)
		}
		delete(m, "pictures")
		m["content"], err = out.parts(list[i])
		if err != nil {
			return out, err
		}
		messages = append(messages, m)
	}
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	err = enc.Encode(messages)
	out.messages = text.Bytes()
	return out, err
}

// parts returns the content of a message, and adds its pictures to the images.
func (c *conversation) parts(m rollout.Message) ([]part, error) {
	var parts []part
	for text, p := range m.Parts() {
		if p == nil {
			parts = append(parts, part{Type: "text", Text: &text})
			continue
		}
		if m.Role != rollout.RoleTool {
			parts = append(parts, part{Type: "image"})
			c.images = append(c.images, *p)
			continue
		}
		// TRL fills no part of a tool's result from the column, so such a part has the picture itself.
		url, err := picture.AppendURL(nil, *p)
		if err != nil {
			return nil, err
		}
		parts = append(parts, part{Type: "image", Image: string(url)})
	}
	if parts == nil {
		parts = []part{{Type: "text", Text: new("")}}
	}
	return parts, nil
}
