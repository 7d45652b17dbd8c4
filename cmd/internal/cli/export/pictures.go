package export

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/tidwall/gjson"

	"focus/internal/turn/picture"
	"focus/rollout"
)

// conversation is the columns `messages` and `images` of a row.
type conversation struct {
	messages []json.RawMessage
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
func (c *Chosen) conversationOf(e example) (out conversation, err error) {
	out.messages = e.storedMessages()
	if !c.Pictures {
		return out, nil
	}
	folder := filepath.Join(c.run.Dir, picture.Folder)
	if _, err := os.Stat(folder); err != nil && len(e.AllPictures()) > 0 {
		return out, fmt.Errorf("rollout %s has images, but %s is missing: copy the whole folder of the run", e.RolloutID, folder)
	}
	for i, stored := range out.messages {
		m := map[string]any{}
		for key, value := range gjson.ParseBytes(stored).ForEach {
			m[key.Str] = json.RawMessage(value.Raw)
		}
		delete(m, "pictures")
		m["content"], err = out.parts(e.messages[i])
		if err != nil {
			return out, err
		}
		out.messages[i], err = marshal(m)
		if err != nil {
			return out, err
		}
	}
	return out, nil
}

// storedMessages returns the messages of an example as the run has them.
func (e example) storedMessages() (all []json.RawMessage) {
	for _, m := range gjson.ParseBytes(e.Messages).Array()[:len(e.messages)] {
		all = append(all, json.RawMessage(m.Raw))
	}
	return all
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
