package server

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"

	"focus/internal/client/hub"
	"focus/internal/text/pyjson"
	"focus/internal/turn/replytext"
	"focus/policy/internal/dialect"
	"focus/policy/render"
	"focus/policy/tinylm"
	"focus/rollout"
)

// localModel is what a policy knows about the model without a server: its tokenizer, its chat template and its
// config.json. It does not change after [Open] has returned, so it has no lock.
type localModel struct {
	// chatField is where the tokenizer and the template are kept. It is the address of the exported field
	// [Policy.Chat], which a caller may set after [New].
	chatField **render.Chat
	// tokenizer is the name of the model as in [Config.Tokenizer], and folder is the folder with its files.
	tokenizer, folder string
	// vocabulary is the number of ids of the model; 0 if it is not known.
	vocabulary rollout.TokenID
	// idCount returns the result of countIDs, which it computes only once.
	idCount func() int
	// experts is the shape of one token's routed experts: layers, and experts in each. It is nil if that is not known.
	experts []int
	// pictureMark has the ids that the chat template writes for an image. pictureIDs are the ids that may stand
	// only inside an image. Both are nil for a text model.
	pictureMark, pictureIDs []rollout.TokenID
}

func newLocalModel(chatField **render.Chat, tokenizer, folder string) *localModel {
	m := &localModel{chatField: chatField, tokenizer: tokenizer, folder: folder}
	m.idCount = sync.OnceValue(m.countIDs)
	return m
}

func (m *localModel) chat() *render.Chat { return *m.chatField }

// load reads the tokenizer, the chat template and config.json. If the model has no folder yet, load finds or
// downloads one, and writes a line about each long download to progress.
func (m *localModel) load(ctx context.Context, cfg Config) (err error) {
	if m.tokenizer == dialect.Embedded {
		m.vocabulary = readVocabularySize(tinylm.Bundled())
		m.experts = expertShape(tinylm.Bundled())
		*m.chatField, err = render.LoadFS(tinylm.Bundled(), cfg.Render)
		return err
	}
	if m.folder == "" {
		m.folder, err = hub.Tokenizer(ctx, m.tokenizer, cfg.Notice, cfg.Warnings)
		if err != nil {
			return fmt.Errorf("tokenizer: %w", err)
		}
	}
	*m.chatField, err = render.Load(m.folder, cfg.Render)
	if err != nil {
		return fmt.Errorf("tokenizer: %w", err)
	}
	m.vocabulary = readVocabularySize(os.DirFS(m.folder))
	m.experts = expertShape(os.DirFS(m.folder))
	return nil
}

// readVocabularySize returns vocab_size of the config.json in a model's folder, or 0 if there is none.
func readVocabularySize(dir fs.FS) rollout.TokenID {
	var config struct {
		Size rollout.TokenID `json:"vocab_size"`
		Text struct {
			Size rollout.TokenID `json:"vocab_size"`
		} `json:"text_config"`
	}
	if data, err := pyjson.ReadFile(dir, "config.json"); err == nil {
		_ = json.Unmarshal(data, &config)
	}
	return cmp.Or(config.Text.Size, config.Size) // old Llava models also have a smaller, unused size outside text_config
}

// expertShape returns the number of layers and the number of experts for each token, from the config.json in a model's
// folder. It returns nil for a model without experts.
func expertShape(dir fs.FS) []int {
	type shape struct {
		Layers  int `json:"num_hidden_layers"`
		Experts int `json:"num_experts_per_tok"`
	}
	var config struct {
		shape
		Text shape `json:"text_config"`
	}
	if data, err := pyjson.ReadFile(dir, "config.json"); err == nil {
		_ = json.Unmarshal(data, &config) // only a job that asks for routed experts needs this file
	}
	for _, s := range []shape{config.shape, config.Text} {
		if s.Layers > 0 && s.Experts > 0 {
			return []int{s.Layers, s.Experts}
		}
	}
	return nil
}

// locateModel returns the folder with the config.json of a model that a server names, or "".
func (m *localModel) locateModel(ctx context.Context, name string) string {
	if name == m.tokenizer {
		return m.folder
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	folder, _ := hub.Tokenizer(ctx, name, nil, nil) // the name may be a folder on another machine, and then there is no result
	return folder
}

// countIDs returns the number of ids that the model can sample, or 0 if that is unknown. Without a config.json it
// counts the ids of the tokenizer: a model has only a few more, as padding.
func (m *localModel) countIDs() int {
	if m.vocabulary > 0 || m.chat() == nil {
		return int(m.vocabulary)
	}
	if tokens := m.chat().Abilities().Vocabulary; tokens != nil {
		return len(tokens())
	}
	return 0
}

// checkIDs refuses a reply that has an id outside the model's vocabulary, or that the server has ended at ordinary
// text. A server may end a reply at a stop id of its own.
func (m *localModel) checkIDs(part dialect.Piece, req *dialect.Request) error {
	for i, id := range part.IDs {
		if id < 0 || m.vocabulary > 0 && id >= m.vocabulary {
			return fmt.Errorf("id %d at position %d is outside the vocabulary of the model", id, i)
		}
	}
	last := part.Matched
	if part.Finish == rollout.FinishStop && !slices.Contains(req.Sampling.StopIDs, last) && !m.chat().IsAdded(last) {
		return fmt.Errorf("finish_reason is stop, but the last id %d is ordinary text", last)
	}
	return nil
}

// findPictureMark notes the ids that stand for an image. It reports whether the chat template writes any.
func (m *localModel) findPictureMark() bool {
	mark, reserved, err := m.chat().PictureMark()
	if err != nil {
		return false // checkPictures reports this error, and so does the first prompt with an image
	}
	m.pictureMark = mark
	// A text model can have the tokenizer of its larger family, and a server refuses a stop id that the model lacks.
	m.pictureIDs = slices.DeleteFunc(reserved, func(id rollout.TokenID) bool { return m.vocabulary > 0 && id >= m.vocabulary })
	return true
}

// markOnlyPrompt returns a prompt with nothing but one image, written as the chat template's mark. A server replaces the
// mark with the ids of the image.
func (m *localModel) markOnlyPrompt(picture rollout.Picture) rollout.Tokens {
	return rollout.Tokens{}.AppendPicture(picture, m.pictureMark, m.pictureMark)
}

// withPictureStops adds the image tokens to a list of stop ids. If a reply went on after such a token, a server would
// put the next image of the conversation in its place.
func (m *localModel) withPictureStops(stops []rollout.TokenID) []rollout.TokenID {
	if len(m.pictureIDs) == 0 {
		return stops
	}
	return slices.Concat(stops, m.pictureIDs)
}

// hasStopString reports whether the last n ids of a reply complete one of the stop strings.
func (m *localModel) hasStopString(ids []rollout.TokenID, n int, stops []string) bool {
	if len(stops) == 0 {
		return false
	}
	text, _ := m.chat().Decode(ids[max(0, len(ids)-n-replytext.LongestStop(stops)):])
	return replytext.HasStop(text, stops)
}

// settleStop marks a part of a reply as unfinished if the server may have ended it at a stop string. [Policy.Generate]
// then looks for the string itself, and goes on if its own tokenizer does not show it. Some servers do not say what
// has ended a reply.
func (m *localModel) settleStop(part *dialect.Piece, req *dialect.Request) {
	stops := req.Sampling.StopStrings
	if len(stops) == 0 || part.Finish != rollout.FinishStop || slices.Contains(req.Sampling.StopIDs, part.Matched) {
		return
	}
	if part.Matched < 0 || m.hasStopString(part.IDs, len(part.IDs), stops) {
		part.Finish = rollout.FinishLength
		part.Matched = -1
	}
}
