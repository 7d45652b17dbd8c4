package chatapi

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/rollout"
)

// limitedAPI has a model whose reply needs 6,000 tokens.
type limitedAPI struct {
	// most is the highest limit that it accepts, and refusal its message for a higher one.
	most    int
	refusal string
	// byDefault is the limit of a request without one; -1 refuses such a request.
	byDefault int
	sent      []int
}

func (a *limitedAPI) answer(request string) (int, string) {
	asked := int(gjson.Get(request, "max_tokens").Int())
	a.sent = append(a.sent, asked)
	limit := cmp.Or(asked, a.byDefault, a.most)
	switch {
	case limit < 0:
		return 400, `{"error": {"message": "max_tokens: Field required"}}`
	case limit > a.most:
		return 400, fmt.Sprintf(`{"error": {"message": %q}}`, a.refusal)
	case limit < 6000:
		return 200, fmt.Sprintf(`{"choices": [{"message": {"content": "hel"}, "finish_reason": "length"}], "usage": {"completion_tokens": %d}}`, limit)
	}
	return 200, `{"choices": [{"message": {"content": "hello"}, "finish_reason": "stop"}], "usage": {"completion_tokens": 6000}}`
}

func openEndedRequest(room int) Request {
	return Request{Messages: []rollout.Message{rollout.User("Think.")}, Sampling: rollout.SamplingParams{OpenEnded: true, MaxTokens: room}}
}

func TestAnOpenEndedReplyGetsALimitThatTheAPIAccepts(t *testing.T) {
	const named = "max_tokens is too large: 100000. This model supports at most 16,384 completion tokens."
	for name, c := range map[string]struct {
		api  limitedAPI
		room int
		// want has the limits that are sent for two replies.
		want []int
	}{
		"none is needed": {api: limitedAPI{most: 16384}, want: []int{0, 0}},
		"a small budget": {api: limitedAPI{most: 16384}, room: 7000, want: []int{7000, 7000}},
		"a large budget": {api: limitedAPI{most: 16384, refusal: named}, room: 100_000, want: []int{100_000, 16384, 16384}},
		"one is required": {
			api:  limitedAPI{most: 64000, byDefault: -1, refusal: "max_tokens: 131072 > 64000, which is the maximum allowed number of output tokens"},
			want: []int{0, 131072, 64000, 64000},
		},
		"the default is low": {
			api:  limitedAPI{most: 8192, byDefault: 4096, refusal: "Invalid max_tokens value, the valid range of max_tokens is [1, 8192]"},
			want: []int{0, 131072, 8192, 8192},
		},
		"the end of the range is excluded": {
			api:  limitedAPI{most: 8192, refusal: "maxOutputTokens: the supported range is from 1 (inclusive) to 8193 (exclusive)"},
			room: 9000, want: []int{9000, 8192, 8192},
		},
		"no number is named": {api: limitedAPI{most: 8192, refusal: "invalid max_tokens"}, room: 32000, want: []int{32000, 16000, 8000, 8000}},
		"the window is shorter than the required limit": {
			api:  limitedAPI{most: 70000, byDefault: -1, refusal: "input and max_tokens exceed the context limit"},
			want: []int{0, 131072, 65536, 131072, 65536},
		},
	} {
		client := clientOf(t, Config{}, c.api.answer)
		for range 2 {
			reply, err := client.Ask(t.Context(), openEndedRequest(c.room))
			require.NoError(t, err, name)
			assert.Equal(t, "hello", reply.Message.Content, name)
		}
		assert.Equal(t, c.want, c.api.sent, name)
	}
}

func TestAnOpenEndedReplyCountsWithItsRealLengthAgainstTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := clientOf(t, Config{TokensPerMinute: 6000}, (&limitedAPI{most: 1 << 20}).answer)
		began := time.Now()
		for range 3 {
			_, err := client.Ask(t.Context(), openEndedRequest(100_000))
			require.NoError(t, err)
		}
		assert.InDelta(t, 120, time.Since(began).Seconds(), 0.01)
	})
}

// slowAPI takes so long for a reply to "Think.", and for any other reply.
type slowAPI struct{ thinking, other time.Duration }

func (a slowAPI) RoundTrip(r *http.Request) (*http.Response, error) {
	request, err := io.ReadAll(r.Body)
	takes := a.other
	if strings.Contains(string(request), "Think.") {
		takes = a.thinking
	}
	select {
	case <-time.After(takes):
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(hello))}, err
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

func TestOnlyAnAPIThatAnswersGetsMoreTimeForALongReply(t *testing.T) {
	for name, c := range map[string]struct {
		api     slowAPI
		timeout time.Duration
		minutes float64
		fails   bool
	}{
		"a long reply":        {api: slowAPI{thinking: 30 * time.Minute}, minutes: 10 + 20 + 30},
		"a silent API":        {api: slowAPI{thinking: time.Hour, other: time.Hour}, minutes: 3 * 10, fails: true},
		"a chosen time limit": {api: slowAPI{thinking: 30 * time.Minute}, timeout: 10 * time.Minute, minutes: 3 * 10, fails: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			client := clientOf(t, Config{Timeout: c.timeout, Retries: 2}, nil)
			client.http.Transport = c.api
			client.probe = &Request{Messages: []rollout.Message{rollout.User("Say OK.")}, Sampling: rollout.SamplingParams{MaxTokens: 16}}
			began := time.Now()
			_, err := client.Ask(t.Context(), openEndedRequest(0))
			assert.Equal(t, c.fails, err != nil, name)
			assert.InDelta(t, c.minutes, time.Since(began).Minutes(), 1, name)
		})
	}
}
