package starts

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/tidwall/gjson"

	"focus/internal/turn/picture"
	"focus/rollout"
)

// exportedFiles has the pictures of one row of an export, by their hashes. Only those that are played get decoded.
type exportedFiles map[string][]byte

func (files exportedFiles) attach(p rollout.Picture) (rollout.Picture, error) {
	return picture.New(files[p.SHA256])
}

// candidateOf returns the conversation of a row of an export. Messages with pictures get the form that a run
// stores, so [Earlier.Hash] covers the pictures.
func candidateOf(row gjson.Result) (candidate, error) {
	list := row.Get("messages")
	r := pictureReader{files: exportedFiles{}, images: row.Get("images").Array()}
	var messages []map[string]any
	for _, item := range list.Array() {
		m, err := r.message(item)
		if err != nil {
			return candidate{}, err
		}
		messages = append(messages, m)
	}
	// The column messages then has the form that a chat template needs, and not what the environment has said.
	if original := row.Get("original_messages").Str; original != "" {
		return candidate{messages: []byte(original), attach: r.files.attach}, nil
	}
	if len(r.files) == 0 {
		return candidate{messages: []byte(list.Raw)}, nil
	}
	if len(r.images) > 0 {
		return candidate{}, errors.New(`the column images has more entries than the messages have parts {"type": "image"}`)
	}
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false) // the arguments of a call are played as they are written
	err := enc.Encode(messages)
	return candidate{messages: text.Bytes(), attach: r.files.attach}, err
}

// pictureReader collects the pictures of one row.
type pictureReader struct {
	files exportedFiles
	// images are the entries of that column which no part has taken yet.
	images []gjson.Result
}

// message returns the fields of a message, with a text and pictures in place of a list of parts.
func (r *pictureReader) message(item gjson.Result) (map[string]any, error) {
	if item.Type == gjson.String { // Parquet has each message as a text
		item = gjson.Parse(item.Str)
	}
	fields := map[string]any{}
	for key, value := range item.ForEach {
		fields[key.Str] = json.RawMessage(value.Raw)
	}
	parts := item.Get("content")
	if !parts.IsArray() {
		return fields, nil
	}
	var m rollout.Message
	for _, part := range parts.Array() {
		if part.Get("type").Str != "image" {
			m.Content += part.Get("text").Str
			continue
		}
		p, err := r.picture(part)
		if err != nil {
			return nil, err
		}
		m = m.WithPicture(p)
	}
	fields["content"] = m.Content
	if m.Pictures != nil {
		fields["pictures"] = m.Pictures
	}
	return fields, nil
}

// picture keeps the file of a part. That is in the part itself, or else the next entry of the column.
func (r *pictureReader) picture(part gjson.Result) (rollout.Picture, error) {
	url := part.Get("image").Str
	if url == "" {
		if len(r.images) == 0 {
			return rollout.Picture{}, errors.New(`the column images has no entry for a part {"type": "image"}`)
		}
		url = cmp.Or(r.images[0].Str, r.images[0].Get("bytes").Str)
		r.images = r.images[1:]
	}
	data, err := picture.DecodeBase64(url)
	if err != nil {
		return rollout.Picture{}, err
	}
	if _, err := picture.Check(data); err != nil {
		return rollout.Picture{}, err
	}
	hash := fmt.Sprintf("%x", sha256.Sum256(data))
	r.files[hash] = data
	return rollout.Picture{SHA256: hash}, nil
}
