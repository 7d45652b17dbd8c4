package openenv

import (
	"bytes"
	"cmp"
	"encoding/json"

	"github.com/tidwall/gjson"

	"focus/env/internal/toolpicture"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// minFile is fewer bytes than any image file has. A shorter text, such as the path /9j/, can begin like an image in
// base64.
const minFile = 24

// pictureIn returns the picture that a field of an observation holds in base64 or as a data URL, or nil.
func pictureIn(value json.RawMessage) *toolpicture.Unchecked {
	// These prefixes are a data URL, and the first bytes of PNG, JPEG, GIF and WebP in base64.
	for _, start := range []string{`"data:image`, `"iVBORw0KGg`, `"/9j/`, `"R0lGOD`, `"UklGR`} {
		if !bytes.HasPrefix(value, []byte(start)) {
			continue
		}
		if data, err := picture.DecodeBase64(plain(value)); err == nil && len(data) >= minFile && picture.Format(data) != "" {
			return &toolpicture.Unchecked{Data: data, MediaType: picture.MediaType(data)}
		}
	}
	return nil
}

// block is a part of a tool's result, as in the Model Context Protocol.
type block struct {
	Type, Text string
	// These fields are kept as raw JSON, because a tool's own result can have the same keys with other types.
	Data, MIMEType, Resource json.RawMessage
}

// content returns what the model gets of one block of a tool's result. arguments are the arguments of the tool call.
func (b block) content(arguments []byte) rollout.Message {
	blob, _ := picture.DecodeBase64(gjson.GetBytes(b.Resource, "blob").Str) // if decoding fails, the block counts as no image
	switch {
	case b.Text != "" || b.Type == "" || b.Type == "text":
		return rollout.Message{Content: b.Text}
	case b.Type == "image":
		data, _ := picture.DecodeBase64(plain(b.Data)) // the later check of the image reports bad data
		return (&toolpicture.Unchecked{Data: data, MediaType: cmp.Or(plain(b.MIMEType), picture.MediaType(data)), Arguments: arguments}).Message()
	case picture.Format(blob) != "":
		return (&toolpicture.Unchecked{Data: blob, MediaType: picture.MediaType(blob), Arguments: arguments}).Message()
	}
	return rollout.Message{Content: "[" + b.Type + "]"}
}
