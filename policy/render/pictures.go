package render

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/policy"
	"focus/policy/render/internal/jinja"
	"focus/rollout"
)

// pictureForm says how a chat template writes images.
type pictureForm struct {
	// mark has the placeholder ids that the template writes for one image. It is nil if the template shows no images.
	mark []rollout.TokenID
	// reserved has the added tokens in the placeholders of images and videos.
	reserved []rollout.TokenID
	// inSystem and inResults say whether the template shows an image in a system message and in a tool result. If not,
	// the image moves to a user message after the system message or the tool results.
	inSystem, inResults bool
}

// findPictureForm finds out how the chat template writes images, by rendering short conversations with one.
func (p *prober) findPictureForm() {
	if !strings.Contains(p.text, "image") {
		return
	}
	form := &p.pictures
	form.mark, form.reserved = p.markOf("image")
	if form.mark == nil {
		return
	}
	_, ofVideos := p.markOf("video")
	form.reserved = append(form.reserved, ofVideos...)
	slices.Sort(form.reserved)
	form.reserved = slices.Compact(form.reserved)

	shows := func(tools jinja.Value, messages ...rollout.Message) bool {
		text, err := p.try(messages, tools)
		return err == nil && indexOf(p.enc.EncodeSpans(nil, text, nil), form.mark) >= 0
	}
	user, call := rollout.User(saidUser), p.call(0, saidFirst)
	form.inSystem = shows(p.limits.noTools, rollout.System(saidSystem).WithPicture(rollout.Picture{}), user)
	form.inResults = shows(p.tools, user, asks("", p.limits.emptyBesideCalls, call), rollout.ToolResult(call, saidResult).WithPicture(rollout.Picture{}))
}

// markOf returns the placeholder that the template writes for an image or a video, from its first to its last added
// token. It also returns these added tokens alone. Text around them, such as "Picture 1: " or a newline, is ordinary
// text of the prompt.
func (p *prober) markOf(kind string) (mark, added []rollout.TokenID) {
	text := textPart(jinja.String(saidUser))
	with := p.idsOfParts(mediaPart(kind), text)
	without := p.idsOfParts(text)
	first, last := -1, -1
	for i, id := range with {
		token, isAdded := p.byID(id)
		// Gemma's tokenizer has runs of newlines as added tokens.
		if !isAdded || slices.Contains(without, id) || strings.TrimSpace(token.Content) == "" {
			continue
		}
		if first < 0 {
			first = i
		}
		last = i
		added = append(added, id)
	}
	if first < 0 || without == nil {
		return nil, nil
	}
	return with[first : last+1 : last+1], added
}

// idsOfParts returns the prompt for one user message with these parts as its content, or nil if the template refuses
// it.
func (p *prober) idsOfParts(parts ...jinja.Value) []rollout.TokenID {
	user := jinja.NewDict(2)
	user.Set("role", jinja.String("user"))
	user.Set("content", jinja.NewList(parts...))
	out, err := p.render([]jinja.Value{user}, p.limits.noTools, true)
	if err != nil {
		return nil
	}
	return p.enc.EncodeSpans(nil, out.Text, nil)
}

func indexOf(ids, part []rollout.TokenID) int {
	for i := 0; i+len(part) <= len(ids); i++ {
		if ids[i] == part[0] && slices.Equal(ids[i:i+len(part)], part) {
			return i
		}
	}
	return -1
}

func hasPictures(messages []rollout.Message) bool {
	for i := range messages {
		if len(messages[i].Pictures) > 0 {
			return true
		}
	}
	return false
}

// PictureMark returns the placeholder ids that the chat template writes for one picture. The reserved ids may stand
// only in the placeholder of an image or a video. The error wraps [policy.ErrNoPictures].
func (c *Chat) PictureMark() (mark, reserved []rollout.TokenID, err error) {
	t, ok := c.renderer.(*Template)
	if !ok {
		return nil, nil, fmt.Errorf("%w: that needs the model's own chat template; give policy.tokenizer the folder of a vision-language model, and leave policy.template at auto", policy.ErrNoPictures)
	}
	if t.pictures.mark == nil {
		return nil, nil, fmt.Errorf("%w: the model's chat template writes no token for an image; use a vision-language model, and see `focus help images`", policy.ErrNoPictures)
	}
	return slices.Clone(t.pictures.mark), slices.Clone(t.pictures.reserved), nil
}

// ExpandPicturesWith lets prompts have pictures. expand returns the ids that the server puts in place of a picture's
// placeholder. Call it before the Chat is used.
func (c *Chat) ExpandPicturesWith(expand func(rollout.Picture) ([]rollout.TokenID, error)) {
	c.expand = &expand
}

// takesPictures returns an error if the messages have a picture that could not reach the model.
func (c *Chat) takesPictures(messages []rollout.Message) error {
	if !hasPictures(messages) {
		return nil
	}
	if c.expand == nil {
		return fmt.Errorf("%w: it reads only text; use a vision-language model on vLLM or SGLang, and see `focus help images`", policy.ErrNoPictures)
	}
	_, _, err := c.PictureMark()
	return err
}

// appendRendered appends ids, which are the rendered messages, to before. It expands each image placeholder into the
// tokens of its image.
func (c *Chat) appendRendered(before rollout.Tokens, ids []rollout.TokenID, messages []rollout.Message) (rollout.Tokens, error) {
	if !before.HasPictures() && !hasPictures(messages) {
		return before.Append(ids...), nil
	}
	mark, reserved, err := c.PictureMark()
	if err != nil {
		return rollout.Tokens{}, err
	}
	// nextReserved finds the next token of an image placeholder. It also finds a stray one, because a server would put
	// an image there.
	nextReserved := func() int {
		return slices.IndexFunc(ids, func(id rollout.TokenID) bool { return slices.Contains(reserved, id) })
	}
	out := before
	for _, m := range messages {
		for _, p := range m.Pictures {
			at := nextReserved()
			if at < 0 {
				return rollout.Tokens{}, &policy.TemplateError{Err: fmt.Errorf("%w: it leaves out an image of this conversation", policy.ErrNoPictures)}
			}
			if indexOf(ids[at:], mark) != 0 {
				return rollout.Tokens{}, errStrayPictureToken
			}
			expanded, err := (*c.expand)(p.Picture)
			if err != nil {
				return rollout.Tokens{}, err
			}
			out = out.Append(ids[:at]...).AppendPicture(p.Picture, mark, expanded)
			ids = ids[at+len(mark):]
		}
	}
	if nextReserved() >= 0 {
		return rollout.Tokens{}, errStrayPictureToken
	}
	return out.Append(ids...), nil
}

var errStrayPictureToken = &policy.TemplateError{Err: errors.New("the conversation has an image token where there is no image; if it comes from a text, set policy.tokens to safe")}
