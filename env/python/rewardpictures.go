package python

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/tidwall/gjson"

	"focus/env/internal/ordered"
	"focus/env/reward"
	"focus/internal/fault/notice"
	"focus/internal/turn/content"
	"focus/rollout"
)

// picturesName is the parameter of a reward that gets the pictures of a rollout.
const picturesName = "pictures"

// notePicturesColumn notes whether the parameter `pictures` means a column. A row that lacks the column then
// gets None, as for any other.
func (s *scorer) notePicturesColumn(tasks []rollout.Task) {
	hasColumn := func(t rollout.Task) bool { return gjson.GetBytes(columns(t), picturesName).Exists() }
	if s.ReadsPictures && slices.ContainsFunc(tasks, hasColumn) {
		s.picturesIsColumn.Store(true)
		s.warn(notice.RewardGuess, "pictures column", "the parameter pictures gets the column of that name, and not the images of the rollout. For those, rename the column")
	}
}

// addPictures adds the pictures of a rollout to a sample, if the reward function asks for them. Any other function gets
// messages without the key `pictures`, because it may send them to a chat API that refuses unknown keys.
func (s *scorer) addPictures(f *frame, to *sample, from reward.Sample) error {
	if s.ReadsPictures && !s.picturesIsColumn.Load() {
		hashes := []string{}
		for _, p := range content.Pictures(from.Prompt, from.Completion) {
			hashes = append(hashes, p.SHA256)
			if err := f.addFile(p); err != nil {
				return err
			}
		}
		to.Pictures = &hashes
		return nil
	}
	to.Prompt, to.Completion = content.WithoutPictures(to.Prompt), content.WithoutPictures(to.Completion)
	if len(to.Agents) > 0 {
		to.Agents = map[string][]rollout.Message{}
		for name, messages := range from.Agents {
			to.Agents[name] = content.WithoutPictures(messages)
		}
	}
	return nil
}

// indirectColumns are the columns that a reward function can get through a parameter of another name.
var indirectColumns = []string{"info", "extra_info", "ground_truth", "answer", "label", "task"}

// prepareRow tells the worker whether the row can have pictures, and leaves out the bytes of the pictures in
// columns that the reward function cannot read.
func (s *scorer) prepareRow(to *sample, task rollout.Task) {
	if len(content.Pictures(task.Messages)) > 0 {
		to.RowPictures = "shown"
	} else if bytes.Contains(to.Row, []byte(`"data:image`)) {
		to.RowPictures = "hidden"
	}
	if to.RowPictures == "" || s.ReadsRow {
		return
	}
	to.Row = ordered.Edit(to.Row, func(column string, value json.RawMessage) json.RawMessage {
		if slices.Contains(s.Names, column) || slices.Contains(indirectColumns, column) {
			return value
		}
		return content.ReplaceDataURLs(value, func([]byte) []byte { return []byte(`""`) })
	})
}

// addFile adds the bytes of a picture to the frame, once.
func (f *frame) addFile(p rollout.Picture) (err error) {
	if f.Files == nil {
		f.Files = map[string][]byte{}
	}
	if f.Files[p.SHA256] == nil {
		f.Files[p.SHA256], err = p.Bytes()
	}
	return err
}
