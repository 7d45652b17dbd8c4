package gateway

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
	"focus/internal/turn/picture/picturetest"
	"focus/policy"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/policy/tinylm"
	"focus/rollout"
)

// pictureRig is a rig whose policy takes pictures. Its prompts show picture n as {n}.
type pictureRig struct {
	*templateRig
	// expand stands for the server.
	expand   func(rollout.Picture) ([]rollout.TokenID, error)
	warnings notice.Channel
}

func openWithPictures(t *testing.T, setups ...setup) *pictureRig {
	c := append(setups, setup{})[0]
	chat, err := render.Load(picturetest.Model(t, tinylm.Bundled()), render.Options{})
	require.NoError(t, err)
	r := &pictureRig{templateRig: &templateRig{chat: chat}}
	r.rig = &rig{T: t, gateway: &Gateway{secret: []byte("secret")}, promptBySeed: map[int64]rollout.Tokens{}}
	r.expand = func(p rollout.Picture) ([]rollout.TokenID, error) { return picturetest.Expand(p.Width, p.Height), nil }
	chat.ExpandPicturesWith(func(p rollout.Picture) ([]rollout.TokenID, error) { return r.expand(p) })
	r.policy = scripted.NewWindow(func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
		r.mu.Lock()
		r.promptBySeed[call.Sampling.Seed] = call.Prompt.Tokens
		r.lastPrompt = r.describe(call.Prompt.Tokens)
		script := r.script
		r.mu.Unlock()
		return script(ctx, call)
	}, 1<<16)
	r.policy.Chat = chat
	change := c.abilities
	c.abilities = func(a *policy.Abilities) {
		a.CheckPictures = func(context.Context) error { return nil }
		_, a.PictureIDs, _ = chat.PictureMark()
		if change != nil {
			change(a)
		}
	}
	c.Policy = alteredPolicy{r.policy, c}
	c.MaxSteps = 100
	r.model, err = NewModel(c.Config, c.Rules)
	require.NoError(t, err)
	r.model.Warnings = &r.warnings
	r.reopen("0", nil)
	r.willWrite("a")
	return r
}

// describe returns the text of a prompt. It finds the number of each picture by the bytes that a server would get.
func (r *pictureRig) describe(prompt rollout.Tokens) string {
	text, _ := r.chat.Decode(prompt.Unexpanded())
	for _, span := range prompt.Pictures(0) {
		data, _ := span.Bytes()
		n := slices.IndexFunc([]int{0, 1, 2, 3}, func(n int) bool { return encoded(r.T, n) == base64.StdEncoding.EncodeToString(data) })
		text = strings.Replace(text, "<|vision_start|><|image_pad|><|vision_end|>", fmt.Sprintf("{%d}", n), 1)
	}
	return strings.NewReplacer("<|im_start|>", "", "<|im_end|>\n", "|", "\n", " ").Replace(text)
}

// encoded returns picture n in base64. All have one size.
func encoded(t *testing.T, n int) string {
	return base64.StdEncoding.EncodeToString(picturetest.PNG(t, 64, 64, n))
}

func dataURL(t *testing.T, n int) string { return "data:image/png;base64," + encoded(t, n) }

func textPart(text string) obj   { return obj{"type": "text", "text": text} }
func chatPicture(url string) obj { return obj{"type": "image_url", "image_url": obj{"url": url}} }
func inputPicture(url string) obj {
	return obj{"type": "input_image", "image_url": url, "detail": "auto"}
}
func sourcePicture(source obj) obj { return obj{"type": "image", "source": source} }

func anthropicPicture(t *testing.T, n int) obj {
	return sourcePicture(obj{"type": "base64", "media_type": "image/png", "data": encoded(t, n)})
}

// showing returns a user message of Chat Completions with a text and pictures.
func showing(t *testing.T, text string, pictures ...int) obj {
	parts := []obj{textPart(text)}
	for _, n := range pictures {
		parts = append(parts, chatPicture(dataURL(t, n)))
	}
	return user(parts)
}

// picturesOfRows returns how many pictures each row has.
func picturesOfRows(f finished) (counts []int) {
	for _, sample := range f.samples {
		counts = append(counts, len(sample.Pictures))
	}
	return counts
}
