package gateway

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

const plainPath = "/v1/completions"

// complete sends a request of Completions to which the policy says a text, and returns the text that the program gets.
func (r *rig) complete(text string, request obj) string {
	r.Helper()
	r.willSay(text)
	if request["max_tokens"] == nil {
		request = with(request, "max_tokens", 200)
	}
	return r.answer(r.session, plainPath, request).Get("choices.0.text").Str
}

func TestAPlainReplyIsTheSampledText(t *testing.T) {
	marked := " <think>a b</think>\n" + call("{}") + "<|im_start|> "
	for _, c := range []struct {
		name, says string
		fields     obj
		want       string
	}{
		{"no parser", marked, obj{}, strings.Replace(marked, "<|im_start|>", "", 1)},
		{"special tokens", marked, obj{"skip_special_tokens": false}, marked},
		{"a stop string in reasoning", marked, obj{"stop": "b"}, " <think>a "},
		{"a stop string that is kept", "a</s>b", obj{"stop": "</s>", "include_stop_str_in_output": true}, "a</s>"},
		{"echo", " 4", obj{"echo": true}, "<|im_start|>Q: 4"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			require.Equal(t, c.want, r.complete(c.says, with(c.fields, "prompt", "<|im_start|>Q:")))
			f := r.end()
			require.Equal(t, []int32{scripted.IMStart, 'Q', ':'}, f.Last().Prefix().Slice())
			require.Equal(t, []rollout.Message{rollout.User("<|im_start|>Q:")}, f.Seed)
			require.Equal(t, strings.TrimPrefix(c.want, "<|im_start|>Q:"), f.Messages.At(1).Content)
		})
	}
}

// wordID is one id for a text that the tokenizer would encode otherwise.
const wordID = 300

// withWord lets the id wordID stand for a text.
func withWord(word string) setup {
	return setup{abilities: func(a *policy.Abilities) {
		bytesOf, textOf := a.Bytes, a.Text
		a.Bytes = func(id rollout.TokenID) []byte {
			if id == wordID {
				return []byte(word)
			}
			return bytesOf(id)
		}
		a.Decode = func(ids []rollout.TokenID) (text string, ends []int) {
			for _, id := range ids {
				text += string(a.Bytes(id))
				ends = append(ends, len(text))
			}
			return text, ends
		}
		a.Text = func(ids []rollout.TokenID) string {
			if len(ids) == 1 && ids[0] == wordID {
				return word
			}
			return textOf(ids)
		}
	}}
}

func TestALaterPromptContinuesTheSampledIDs(t *testing.T) {
	for _, c := range []struct {
		name string
		// The model says " a", and then word as one id.
		word, stop, appended string
		// want is what the model sees behind " a".
		want string
		rows int
	}{
		{"the stop string is appended", "</s>", "</s>", "</s>R", "</s>R", 1},
		{"it is not", "</s>", "</s>", "<r>", "</s><r>", 1},
		{"it is appended behind a blank", "</s>", "</s>", "\n</s>R", "</s>R", 1},
		{"its token has a blank more", "</s>\n", "</s>", "</s>\n\nR", "</s>\n\nR", 1},
		{"its token has other blanks", "</s>\n\n", "</s>", "</s>\nR", "</s>\n\nR", 1},
		{"its token begins what follows", "</s><", "</s>", "</s><r>", "</s><r>", 1},
		{"its token has other text", "</s>.", "</s>", "</s>R", "</s>.R", 1},
		{"its token begins in the reply", "b</s>", "</s>", "</s>R", "b</s>R", 1},
		{"the end token is appended", "bc", "", "<|im_end|>R", "bc<|im_end|>R", 1},
		{"the end token is left out", "bc", "", "R", "bcR", 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, withWord(c.word))
			r.willRun(scripted.Replay([]rollout.TokenID{' ', 'a', wordID, scripted.IMEnd}))
			text := r.answer(r.session, plainPath, obj{"prompt": "Q:", "stop": c.stop}).Get("choices.0.text").Str
			r.complete(" 42", obj{"prompt": "Q:" + text + c.appended})

			f := r.end()
			ids := f.Last().Prefix().Slice()
			require.Equal(t, []int32{'Q', ':', ' ', 'a', wordID}, ids[:5])
			seen, _ := r.model.abilities.Decode(ids)
			require.Equal(t, "Q: a"+c.want, seen)
			require.Len(t, f.samples, c.rows)
			require.Equal(t, mainRow(3-c.rows), f.rows()[c.rows-1])
			require.Equal(t, c.appended, f.Messages.At(2).Content)
			require.Equal(t, "42", f.answer())
		})
	}
}

func TestATextThatGoesOnAfterTheDefaultLimitIsOneAnswer(t *testing.T) {
	r := open(t)
	r.willSay("The sum here is42")
	first := r.answer(r.session, plainPath, obj{"prompt": "Q:"}).Get("choices.0")
	require.Equal(t, `["The sum here is4","length"]`, first.Get("[text,finish_reason]").Raw)
	require.Equal(t, "2", r.complete("2", obj{"prompt": "Q:The sum here is4"}))
	f := r.end()
	require.Equal(t, []row{mainRow(2)}, f.rows())
	require.False(t, f.Truncated)
	require.Equal(t, "The sum here is42", f.answer())
}

func TestTheSamePromptDoesNotContinueAnEmptyReply(t *testing.T) {
	r := open(t)
	require.Empty(t, r.complete("", obj{"prompt": "Q:"}))
	r.complete("a", obj{"prompt": "Q:"})
	require.Equal(t, 2, r.end().Messages.Len())
}

func TestAListOfPromptsIsAnsweredPromptByPrompt(t *testing.T) {
	for _, c := range []struct {
		name    string
		prompts any
	}{{"texts", []string{"a", "bc"}}, {"ids", [][]int{{'a'}, {'b', 'c'}}}} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			r.willRun(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
				return replyIDs(strings.ToUpper(c.Text())), nil
			})
			request := obj{"prompt": c.prompts, "n": 2}
			answer := r.answer(r.session, plainPath, request)
			require.Equal(t, []string{"A", "A", "BC", "BC"}, textsAt(answer, "choices.#.text"))
			require.Equal(t, "[3,10]", answer.Get("usage.[prompt_tokens,completion_tokens]").Raw)
			require.Equal(t, answer.Get("choices").Raw, r.answer(r.session, plainPath, request, retry...).Get("choices").Raw)
			other := r.answer(r.session, plainPath, with(request, "prompt", []string{"a", "d"}), retry...)
			require.Equal(t, "D", other.Get("choices.2.text").Str)
			require.Len(t, r.end().samples, 8)
		})
	}
}

func TestABranchReplaysPlainPrompts(t *testing.T) {
	r := open(t)
	r.willSay(" find x</s> more")
	run := func(took string) func(*Session) {
		return func(s *Session) {
			prompt := "Q:"
			for range 3 {
				prompt += r.answer(s, plainPath, obj{"prompt": prompt, "stop": "</s>"}).Get("choices.0.text").Str + "</s> took " + took
			}
		}
	}
	parent, record := r.playAt("0", Past{}, run("1s"))
	branch, _ := r.playAt("1", pastOf(parent, record, 1), run("25s"))
	require.Equal(t, "Q: find x</s> took 1s find x</s> took 25s", r.prompt())
	require.Len(t, rowsOfBranch(t, parent, branch, 1), 1)
}

func TestAnAppendedTextGetsNoSpaceOfItsOwn(t *testing.T) {
	// A tokenizer of the SentencePiece kind puts a space before each text.
	r := open(t, setup{abilities: func(a *policy.Abilities) {
		a.Encode = func(text string) []rollout.TokenID { return scripted.Encode(" " + text) }
	}})
	r.complete("abc", obj{"prompt": "Q:", "max_tokens": 2})
	r.complete("d", obj{"prompt": "Q:abR"})
	require.Equal(t, "Q:abR", r.prompt())
}

func TestWhatChoicesCannotGiveIsRefusedByName(t *testing.T) {
	inexact := setup{abilities: func(a *policy.Abilities) { a.ExactTokens = false }}
	noScores := setup{abilities: func(a *policy.Abilities) { a.Score = nil }}
	chat, plain := bodyWithoutTools(user("go")), obj{"prompt": "go"}
	for _, c := range []struct {
		want    string
		setup   setup
		path    string
		request obj
	}{
		{"n is 129", setup{}, chatPath, with(chat, "n", 129)},
		{"n is above 1", setup{}, "/v1/responses", obj{"input": "go", "n": 2}},
		{"prompt and n ask for 130", setup{}, plainPath, obj{"prompt": []string{"a", "b"}, "n": 65}},
		{"top_logprobs is 21", setup{}, chatPath, with(chat, "top_logprobs", 21)},
		{"top_logprobs needs", setup{}, chatPath, with(chat, "top_logprobs", 1)},
		{"logprobs above 0 needs", setup{}, plainPath, with(plain, "logprobs", 1)},
		{"logprobs needs", inexact, chatPath, with(chat, "logprobs", true)},
		{"echo with logprobs needs", noScores, plainPath, with(with(plain, "echo", true), "logprobs", 0)},
		{"/v1/completions needs", inexact, plainPath, plain},
		{"suffix", setup{}, plainPath, with(plain, "suffix", "x")},
		{"best_of", setup{}, plainPath, with(plain, "best_of", 2)},
		{"max_tokens is 0", setup{}, plainPath, with(plain, "max_tokens", 0)},
		{"prompt is empty", setup{}, plainPath, obj{"prompt": []string{}}},
		{"prompt must be", setup{}, plainPath, obj{"prompt": []any{1, "a"}}},
		{"prompt has the id 999", setup{}, plainPath, obj{"prompt": []int{999}}},
		{"prompt is too long", setup{window: 8}, plainPath, obj{"prompt": []string{"a", "12345678"}}},
	} {
		t.Run(c.want, func(t *testing.T) {
			r := open(t, c.setup)
			status, answer := post(t.Context(), r.session, c.path, c.request)
			require.Equal(t, http.StatusBadRequest, status)
			require.Contains(t, gjson.Get(answer, "error.message").Str, c.want)
			require.Zero(t, r.policy.Calls())
		})
	}
}
