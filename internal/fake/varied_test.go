package fake

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/policy/tokenizer"
)

const smallModel = "../../policy/tinylm/model"

// asker returns the first choice of the replies of a server with these flags.
func asker(t *testing.T, flags ...string) func(path, format string, args ...any) gjson.Result {
	c, _, err := parseArgs(t.Context(), append(flags, "--tokenizer", smallModel, "--reply", "varied:100"), io.Discard, io.Discard)
	require.NoError(t, err)
	s, err := New(c)
	require.NoError(t, err)
	return func(path, format string, args ...any) gjson.Result {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequest(http.MethodPost, path, strings.NewReader(fmt.Sprintf(format, args...))))
		require.True(t, w.Code == http.StatusOK && json.Valid(w.Body.Bytes()), w.Body.String())
		return gjson.Get(w.Body.String(), "choices.0")
	}
}

func TestVariedRepliesDifferAndLookReal(t *testing.T) {
	ask := asker(t)
	tok, err := tokenizer.Load(smallModel)
	require.NoError(t, err)
	texts := map[string]bool{}
	tokens := 0
	digits := 0
	var lengths []int
	for seed := range 200 {
		reply := ask("/v1/completions", `{"prompt":[70],"seed":%d,"max_tokens":400,"logprobs":0,"return_token_ids":true}`, seed)
		var ids []int32
		require.NoError(t, json.Unmarshal([]byte(reply.Get("token_ids").Raw), &ids))
		require.Equal(t, tok.Decode(ids), reply.Get("text").Str+"<|im_end|>")
		texts[reply.Get("text").Str], lengths = true, append(lengths, len(ids))
		for _, v := range reply.Get("logprobs.token_logprobs").Array() {
			require.True(t, v.Num < 0 && float64(float32(v.Num)) == v.Num, v.Raw)
			tokens, digits = tokens+1, digits+len(v.Raw)
		}
	}
	assert.Len(t, texts, 200)
	assert.InDeltaSlice(t, []int{25, 100, 175}, []int{slices.Min(lengths), tokens / 200, slices.Max(lengths)}, 9)
	assert.Greater(t, digits, 18*tokens)
}

func TestAVariedReplyEndsWhenItIsSampledInSegments(t *testing.T) {
	ask := asker(t)
	tok, err := tokenizer.Load(smallModel)
	require.NoError(t, err)
	tokens := 0
	for seed := range 200 {
		prompt := fmt.Sprint(tok.Encode(nil, "<|im_start|>")[0])
		for finish := ""; finish != "stop"; {
			reply := ask("/v1/completions", `{"prompt":[%s],"seed":%d,"max_tokens":20,"return_token_ids":true}`, prompt, seed)
			prompt, finish = prompt+","+strings.Trim(reply.Get("token_ids").Raw, "[]"), reply.Get("finish_reason").Str
			require.LessOrEqual(t, strings.Count(prompt, ","), 175)
		}
		tokens += strings.Count(prompt, ",")
	}
	assert.InDelta(t, 100, tokens/200, 9)
}

func TestBothRoutesGiveTheSameReply(t *testing.T) {
	for _, c := range []struct{ form, completionIDs, generatedID string }{
		{generateIDs, "token_ids", "token_id"},
		{generateNames, "logprobs.tokens", "token"},
	} {
		t.Run(c.form, func(t *testing.T) {
			ask := asker(t, "--generate", c.form)
			want := ask("/v1/completions", `{"prompt":[70],"seed":3,"max_tokens":9,"logprobs":0,"return_token_ids":true,"return_tokens_as_token_ids":true}`)
			got := ask(generatePath, `{"token_ids":[70],"sampling_params":{"seed":3,"max_tokens":9,"logprobs":1}}`)
			require.Len(t, got.Get("token_ids").Array(), 9)
			assert.Equal(t, want.Get(c.completionIDs).Raw, got.Get("logprobs.content.#."+c.generatedID).Raw)
			assert.Equal(t, want.Get("logprobs.token_logprobs").Raw, got.Get("logprobs.content.#.logprob").Raw)
			assert.Equal(t, c.form == generateIDs, got.Get("weight_versions.0.end").Int() == 9)
		})
	}
}
