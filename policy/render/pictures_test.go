package render_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
	"focus/internal/turn/picture/picturetest"
	"focus/policy"
	"focus/policy/render"
	"focus/policy/tinylm"
	"focus/policy/tokenizer"
	"focus/rollout"
)

func square(name string) rollout.Picture { return rollout.Picture{SHA256: name, Width: 64, Height: 64} }

func expandBySize(p rollout.Picture) ([]rollout.TokenID, error) {
	return picturetest.Expand(p.Width, p.Height), nil
}

func pictureChat(t *testing.T, o render.Options) *render.Chat {
	chat, err := render.Load(picturetest.Model(t, tinylm.Bundled()), o)
	require.NoError(t, err)
	chat.ExpandPicturesWith(expandBySize)
	return chat
}

func picturesOf(tokens rollout.Tokens) (names []string) {
	for _, s := range tokens.Pictures(0) {
		names = append(names, s.SHA256)
	}
	return names
}

func unexpandedText(chat *render.Chat, tokens rollout.Tokens) string {
	text, _ := chat.Decode(tokens.Unexpanded())
	return text
}

func TestAPictureBecomesASpanInItsPlace(t *testing.T) {
	chat := pictureChat(t, render.Options{})
	mark, reserved, err := chat.PictureMark()
	require.NoError(t, err)
	require.Equal(t, picturetest.Mark(), mark)
	require.Equal(t, []rollout.TokenID{picturetest.VisionStart, picturetest.VisionEnd, picturetest.ImagePad, picturetest.VideoPad}, reserved)

	ask := func(name string) rollout.Tokens {
		m := rollout.User("See ").WithPicture(square(name)).WithContentOf(rollout.User(" and <|image_pad|>"))
		p, err := chat.Prepare([]rollout.Message{m}, nil)
		require.NoError(t, err)
		return p.Tokens
	}
	red := ask("red")
	text, _ := chat.Decode(red.Slice())
	require.Equal(t, "<|im_start|>user\nSee <|vision_start|>"+strings.Repeat("<|image_pad|>", 4)+"<|vision_end|> and <|image_pad|><|im_end|>\n<|im_start|>assistant\n", text)
	span := red.Pictures(0)[0]
	require.Equal(t, picturetest.Expand(64, 64), red.Slice()[span.Start:span.End])
	require.Equal(t, red.Slice(), ask("blue").Slice())
	require.False(t, red.Equal(ask("blue")))
}

// The oracle is the template on the whole conversation, in the form of transformers' processors.
func TestBridgesWithPicturesEqualTheWholeTemplate(t *testing.T) {
	tok := golden(t, "qwen3")
	for _, name := range []string{"trl__qwen3_vl", "trl__qwen2_5_vl"} {
		t.Run(name, func(t *testing.T) {
			source := render.Source{Text: goldenTemplate(t, name+".jinja"), Kwargs: map[string]any{"add_vision_id": true}}
			template, err := render.NewTemplate(tok, render.Safe, source)
			require.NoError(t, err)
			chat := templateChat(t, template, tok, render.Fail)
			chat.ExpandPicturesWith(expandBySize)

			var messages []rollout.Message
			var theirs, names []string
			var turn *rollout.Turn
			for i := range 12 {
				names = append(names, fmt.Sprint("picture ", i))
				messages = append(messages, rollout.User("Next: ").WithPicture(square(names[i])))
				theirs = append(theirs, `{"role": "user", "content": [{"type": "text", "text": "Next: "}, {"type": "image"}]}`)
				prompt, err := chat.Prepare(messages, nil)
				require.NoError(t, err)
				want, err := template.RenderJSON(json.RawMessage("["+strings.Join(theirs, ",")+"]"), nil, true)
				require.NoError(t, err)
				require.Contains(t, want.Text, fmt.Sprintf("Picture %d: ", i+1))
				require.Equal(t, want.IDs, prompt.Tokens.Unexpanded())
				require.Equal(t, names, picturesOf(prompt.Tokens))
				if turn != nil {
					next, err := chat.Continue(turn, messages, nil)
					require.NoError(t, err)
					require.True(t, next.Tokens.Equal(prompt.Tokens), "turn %d: %s", i, unexpandedText(chat, next.Tokens))
				}
				reply := rollout.Assistant("Seen.")
				reply.Sampled = chat.Encode("Seen.<|im_end|>")
				messages = append(messages, reply)
				theirs = append(theirs, `{"role": "assistant", "content": "Seen."}`)
				turn = rollout.NewTurn(prompt.Tokens, rollout.Completion{Tokens: reply.Sampled})
				turn.Covers = len(messages)
			}
		})
	}
}

const pictureMark = "<|vision_start|><|image_pad|><|vision_end|>"

// chatThatShows has a template that leaves out the pictures of a message m unless a condition holds.
func chatThatShows(t *testing.T, condition string, tools render.Tools) *render.Chat {
	tok, err := tokenizer.Load(picturetest.Model(t, tinylm.Bundled()))
	require.NoError(t, err)
	text := `{% for m in messages %}{{ '<|im_start|>' + m.role + '\n' }}{% if m.content is string %}{{ m.content }}{% else %}` +
		`{% for p in m.content %}{% if p.type == 'text' %}{{ p.text }}{% elif p.type == 'image' and ` + condition + ` %}` + pictureMark + `{% endif %}{% endfor %}{% endif %}` +
		`{% for c in m.tool_calls or [] %}{{ c.function | tojson }}{% endfor %}<|im_end|>{% endfor %}{% if add_generation_prompt %}{{ '<|im_start|>assistant\n' }}{% endif %}`
	template, err := render.NewTemplate(tok, render.Safe, render.Source{Text: text, Tools: tools})
	require.NoError(t, err)
	chat := templateChat(t, template, tok, render.Keep)
	chat.ExpandPicturesWith(expandBySize)
	return chat
}

// Marks get their pictures in the order of the messages, so a mark that overtook another would get the wrong one.
func TestNoPictureOvertakesOneThatMoves(t *testing.T) {
	call := asked("a")
	result, system := rollout.ToolResult(call, "Result."), rollout.System("Rules.")
	for shown, pair := range map[string][2]rollout.Message{"m.role != 'tool'": {result, system}, "m.role != 'system'": {system, result}} {
		chat := chatThatShows(t, shown, "")
		p, err := chat.Prepare([]rollout.Message{rollout.User("Go."), calls(call), pair[0].WithPicture(square("moves")), pair[1].WithPicture(square("later"))}, nil)
		require.NoError(t, err)
		require.Equal(t, []string{"moves", "later"}, picturesOf(p.Tokens))
		require.Contains(t, unexpandedText(chat, p.Tokens), "user\n"+pictureMark+pictureMark, shown)
	}
}

func TestAPictureMovesIfTheTemplateWouldDropIt(t *testing.T) {
	const mark = pictureMark
	first, second := asked("a"), asked("b")
	conversation := []rollout.Message{
		rollout.System("Rules.").WithPicture(square("map")),
		rollout.User("Go."),
		calls(first, second),
		rollout.ToolResult(first, "One.").WithPicture(square("one")),
		rollout.ToolResult(second, "Two.").WithPicture(square("two")),
	}
	for _, c := range []struct {
		name, shown string
		tools       render.Tools
		want        []string
	}{
		{"shown everywhere", "true", "", []string{"system\nRules." + mark, "tool\nOne." + mark, "tool\nTwo." + mark}},
		{"shown only to users", "m.role == 'user'", "", []string{"system\nRules.<", "user\n" + mark + "Go.", "tool\nTwo.<|im_end|><|im_start|>user\n" + mark + mark + "<|im_end|>"}},
		{"results as text", "m.role == 'user'", render.ToolsAsText, []string{"user\n" + mark + "Go.", "<tool_response>\nOne." + mark + "\n</tool_response>"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			chat := chatThatShows(t, c.shown, c.tools)
			whole, err := chat.Prepare(conversation, nil)
			require.NoError(t, err)
			require.Equal(t, []string{"map", "one", "two"}, picturesOf(whole.Tokens))
			for _, want := range c.want {
				require.Contains(t, unexpandedText(chat, whole.Tokens), want)
			}

			start, err := chat.Prepare(conversation[:2], nil)
			require.NoError(t, err)
			turn := rollout.NewTurn(start.Tokens, rollout.Completion{Tokens: chat.Encode("calls<|im_end|>")})
			turn.Covers = 3
			next, err := chat.Continue(turn, conversation, nil)
			require.NoError(t, err)
			require.True(t, next.Tokens.HasPrefix(turn.Context))
			require.Equal(t, []string{"map", "one", "two"}, picturesOf(next.Tokens))
		})
	}
}

func TestPicturesThatCannotReachTheModelAreRefused(t *testing.T) {
	withPicture := []rollout.Message{rollout.User("Look.").WithPicture(square("red"))}
	t.Run("a policy that reads only text", func(t *testing.T) {
		chat, err := render.Load(picturetest.Model(t, tinylm.Bundled()), render.Options{})
		require.NoError(t, err)
		_, err = chat.Prepare(withPicture, nil)
		require.ErrorIs(t, err, policy.ErrNoPictures)
		turn := rollout.NewTurn(rollout.NewTokens(5), rollout.Completion{Tokens: chat.Encode("Hi<|im_end|>")})
		turn.Covers = 2
		_, err = chat.Continue(turn, []rollout.Message{rollout.User("Hi"), rollout.Assistant("Hi"), withPicture[0]}, nil)
		require.ErrorIs(t, err, policy.ErrNoPictures)
	})
	for _, template := range []string{"auto", "chatml"} {
		t.Run("a text model with the template "+template, func(t *testing.T) {
			chat, err := render.Load(bundled, render.Options{Template: template})
			require.NoError(t, err)
			chat.ExpandPicturesWith(expandBySize)
			_, err = chat.Prepare(withPicture, nil)
			require.ErrorIs(t, err, policy.ErrNoPictures)
		})
	}
	t.Run("a picture that the template leaves out", func(t *testing.T) {
		tok, err := tokenizer.Load(picturetest.Model(t, tinylm.Bundled()))
		require.NoError(t, err)
		onlyFirst := `{% for m in messages %}<|im_start|>{% if m.content is string %}{{ m.content }}{% else %}{% for p in m.content %}` +
			`{% if p.type == 'text' %}{{ p.text }}{% elif p.type == 'image' and loop.first %}<|image_pad|>{% endif %}{% endfor %}{% endif %}<|im_end|>{% endfor %}`
		template, err := render.NewTemplate(tok, render.Safe, render.Source{Text: onlyFirst})
		require.NoError(t, err)
		chat := templateChat(t, template, tok, render.Fork)
		chat.ExpandPicturesWith(expandBySize)
		_, err = chat.Prepare(withPicture, nil)
		require.ErrorIs(t, err, policy.ErrNoPictures)
	})
	t.Run("a token of pictures in a text", func(t *testing.T) {
		chat := pictureChat(t, render.Options{Tokens: render.HFExact})
		stray := rollout.User("<|image_pad|>")
		for _, m := range []rollout.Message{stray.WithPicture(square("red")), withPicture[0].WithContentOf(stray)} {
			_, err := chat.Prepare([]rollout.Message{m}, nil)
			require.ErrorContains(t, err, "policy.tokens")
		}
	})
	t.Run("a server that fails", func(t *testing.T) {
		chat, down := pictureChat(t, render.Options{}), errors.New("down")
		chat.ExpandPicturesWith(func(rollout.Picture) ([]rollout.TokenID, error) { return nil, down })
		_, err := chat.Prepare(withPicture, nil)
		require.ErrorIs(t, err, down)
	})
}

func TestGemmasNewlinesAreNoPartOfItsMark(t *testing.T) {
	slowtest.Mark(t)
	tok := golden(t, "gemma3")
	template, err := render.NewTemplate(tok, render.Safe, render.Source{Text: goldenTemplate(t, "axolotl__gemma3.jinja"), Special: map[string]string{"bos_token": "<bos>"}})
	require.NoError(t, err)
	chat := templateChat(t, template, tok, render.Fork)
	mark, _, err := chat.PictureMark()
	require.NoError(t, err)
	require.Equal(t, chat.Encode("<start_of_image>"), mark)
}
