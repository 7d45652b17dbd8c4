package dialect

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/rollout"
)

// recorded are replies of the real servers to the prompt 5, 6, 7, without some unused fields.
func recorded() map[string]string {
	return map[string]string{
		"vllm-generate": `{"usage":{"prompt_tokens":3,"completion_tokens":2,"prompt_tokens_details":null},"prompt_token_ids":null,"choices":[{"finish_reason":"length","stop_reason":null,
"token_ids":[343,282],"weight_versions":[{"version":"default","start":0,"end":2}],"logprobs":{"content":[{"token_id":343,"logprob":-5.3547468185424805,"rank":23,
"top_logprobs":[{"token_id":343,"logprob":-5.3547468185424805,"rank":23}]},{"token_id":282,"logprob":-0.3149392604827881,"rank":1}]}}]}`,
		"sglang": `{"text":"Cairopolo","output_ids":[1090,1050],"meta_info":{"finish_reason":{"type":"length","length":2,"ignored_stop":null},"prompt_tokens":3,"input_token_logprobs":[],
"output_token_logprobs":[[-4.636364936828613,1090,null],[-3.062656879425049,1050,null]],"completion_tokens":2,"cached_tokens":0,"weight_versions":[{"version":"default","start":0,"end":2}]}}`,
		"llama": `{"tokens":[267,282],"completion_probabilities":[{"id":267,"token":"\": \"","bytes":[34,58,32,34],"logprob":-2.4106850624084473,"top_logprobs":[{"id":1038,"logprob":-1.489843487739563}]},
{"id":282,"token":"}}","logprob":-0.37352293729782104}],"stop_type":"limit","tokens_evaluated":3,"tokens_predicted":2,"timings/cache_n":0}`,
	}
}

// answers is a server that gives these bodies in turn, and then the last one.
type answers []string

func (a *answers) RoundTrip(*http.Request) (*http.Response, error) {
	body := (*a)[0]
	if len(*a) > 1 {
		*a = (*a)[1:]
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body)), ContentLength: -1}, nil
}

func answering(bodies ...string) *Conn { return &Conn{URL: &url.URL{}, rt: (*answers)(&bodies)} }

func short(n int) *Request { return &Request{Prompt: rollout.NewTokens(5, 6, 7), Max: n} }

func TestRecordedReplies(t *testing.T) {
	for _, tc := range []struct {
		name string
		want string
	}{
		{"vllm-generate", "[343 282] [-5.3547 -0.3149]"},
		{"sglang", "[1090 1050] [-4.6364 -3.0627]"},
		{"llama", "[267 282] [-2.4107 -0.3735]"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got, err := Named(tc.name).Send(t.Context(), answering(recorded()[tc.name]), short(2))
			require.NoError(t, err)
			require.Equal(t, tc.want, fmt.Sprintf("%d %.4f", got.IDs, got.Logprobs))
		})
	}
}

// A character of three ids has one entry, which could be that of the second or the third.
func TestLlamaFillsItsGaps(t *testing.T) {
	top := func(id, logprob int) string {
		return fmt.Sprintf(`{"completion_probabilities":[{"top_logprobs":[{"id":%d,"logprob":%d}]}]}`, id, logprob)
	}
	c := answering(`{"tokens":[226,128,128,9],"completion_probabilities":[{"id":128,"logprob":-3},{"id":9,"logprob":-4}],
"stop_type":"limit","tokens_evaluated":3,"tokens_predicted":4}`, top(1, -9), top(226, -1), top(128, -2), top(128, -3))
	got, err := Llama().Send(t.Context(), c, short(4))
	require.NoError(t, err)
	require.Equal(t, []float32{-1, -2, -3, -4}, got.Logprobs)
}

func TestLlamaWithDraftedIDsStopsTheJob(t *testing.T) {
	_, err := Llama().Send(t.Context(), answering(strings.Replace(recorded()["llama"], `-0.37352293729782104`, `0.0,"top_logprobs":[]`, 1)), short(2))
	require.ErrorIs(t, err, errSpeculates)
	require.Equal(t, blame.Job, blame.Of(err))
	require.ErrorIs(t, checkLlamaSetup(t.Context(), answering(`[{"id":0,"speculative":true}]`)), errSpeculates)
	require.NoError(t, checkLlamaSetup(t.Context(), answering(`[{"id":0,"speculative":false}]`)))
}

func FuzzDialects(f *testing.F) {
	for _, body := range recorded() {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		for _, d := range All() {
			if got, err := d.Send(t.Context(), answering(body), short(2)); err == nil {
				require.Len(t, got.Logprobs, len(got.IDs))
				require.LessOrEqual(t, len(got.IDs), 2)
			}
		}
	})
}

func BenchmarkEncode(b *testing.B) {
	o := &Request{Prompt: rollout.NewTokens(slices.Repeat([]rollout.TokenID{13, 279, 7919, 151643}, 2048)...)}
	for _, d := range All() {
		b.Run(d.Name, func(b *testing.B) {
			var body []byte
			for b.Loop() {
				body = d.encode(body[:0], o)
			}
		})
	}
}

// BenchmarkDecode reads a reply that returns a prompt of 8,192 ids.
func BenchmarkDecode(b *testing.B) {
	body := []byte(strings.Replace(vllmReply, "[1,2,3]", "["+strings.Repeat("13,279,7919,151643,", 2048)+"1]", 1))
	r, d := new(reply), VLLM()
	for name, read := range map[string]func() error{
		"scanner": func() error { return r.parse(d, body) },
		"library": func() error { return json.Unmarshal(body, new(wireReply)) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				require.NoError(b, read())
			}
		})
	}
}
