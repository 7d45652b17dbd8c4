package export

import (
	"encoding/json"
	"io"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/picture"
	"focus/rollout"
)

type line struct {
	Messages json.RawMessage `json:"messages"`
	Tools    string          `json:"tools"`
	Task     string          `json:"task_id"`
	Rollout  string          `json:"rollout_id"`
	Source   string          `json:"source"`
	Agent    string          `json:"agent"`
	Reward   json.RawMessage `json:"reward"`
	// Images has data URLs. It is nil in a file without pictures.
	Images []string `json:"images,omitzero"`
}

// JSONL writes one line for each conversation, and returns their number.
//
// Hugging Face's datasets takes the types of a file from its beginning. So the first line is one that
// shows most of them, and each reward has a decimal point.
func (c *Chosen) JSONL(w io.Writer) (n int, err error) {
	first, firstAt, err := c.showsMostTypes()
	if err != nil || first == nil {
		return 0, err
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	if err := c.writeLine(enc, first); err != nil {
		return 0, err
	}
	for s, err := range c.conversations() {
		if err != nil {
			return 0, err
		}
		if n != firstAt {
			if err := c.writeLine(enc, s); err != nil {
				return 0, err
			}
		}
		n++
	}
	return n, nil
}

// showsMostTypes returns the first conversation with the highest [typesShown], and its position. It
// returns nil if there is no conversation.
func (c *Chosen) showsMostTypes() (best *dataset.Sample, bestAt int, err error) {
	most := -1
	at := 0
	for s, err := range c.conversations() {
		if err != nil {
			return nil, 0, err
		}
		if shown := typesShown(s); shown > most {
			best, bestAt = s, at
			most = shown
		}
		if most == c.allTypes() {
			break
		}
		at++
	}
	return best, bestAt, nil
}

// allTypes returns the highest result of [typesShown].
func (c *Chosen) allTypes() int { return 4*oneIf(c.pictures) + 2 + 1 }

// typesShown counts 4 for a picture in the column `images`, 2 for a message with more than a role and a content,
// and 1 for a reward.
func typesShown(s *dataset.Sample) int {
	images, mixed := false, false
	for _, m := range gjson.ParseBytes(s.Messages).Array() {
		keys := m.Map()
		images = images || keys["pictures"].Exists() && keys["role"].Str != string(rollout.RoleTool)
		delete(keys, "pictures")
		mixed = mixed || len(keys) > 2
	}
	return 4*oneIf(images) + 2*oneIf(mixed) + oneIf(s.Reward != nil)
}

func (c *Chosen) writeLine(enc *json.Encoder, s *dataset.Sample) error {
	talk, err := c.conversationOf(s)
	if err != nil {
		return err
	}
	l := line{Messages: talk.messages, Tools: toolsOf(s), Task: string(s.TaskID), Rollout: string(s.RolloutID), Source: s.Info.Task.Source, Agent: s.Agent}
	if c.pictures {
		l.Images = []string{}
	}
	for _, p := range talk.images {
		url, err := picture.AppendURL(nil, p)
		if err != nil {
			return err
		}
		l.Images = append(l.Images, string(url))
	}
	if s.Reward != nil {
		text := strconv.FormatFloat(*s.Reward, 'g', -1, 64)
		if !strings.ContainsAny(text, ".e") {
			text += ".0"
		}
		l.Reward = []byte(text)
	}
	return enc.Encode(l)
}
