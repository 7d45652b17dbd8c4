package dialect

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// longReply returns the lists of a reply with n ids, as the server of a dialect writes them.
func longReply(name string, rng *rand.Rand, n int) []byte {
	ids, logprobs := make([]int, n), make([]float64, n)
	for i := range n {
		ids[i], logprobs[i] = int(math.Pow(150_000, rng.Float64())), float64(-float32(math.Exp(2.5-14*rng.Float64())))
	}
	list := func(item string) string {
		items := make([]string, n)
		for i := range n {
			items[i] = fmt.Sprintf(item, ids[i], logprobs[i])
		}
		return "[" + strings.Join(items, ",") + "]"
	}
	const id, entry = `%[1]d`, `{"token_id":%[1]d,"logprob":%[2]v,"rank":3`
	switch name {
	case "vllm":
		return fmt.Appendf(nil, `{"choices":[{"logprobs":{"text_offset":%s,"token_logprobs":%s,"tokens":%s,"top_logprobs":%s}}]}`,
			list(id), list(`%[2]v`), list(`"token_id:%[1]d"`), list(`{"token_id:%d":%v}`))
	case "vllm-generate":
		return fmt.Appendf(nil, `{"choices":[{"token_ids":%s,"logprobs":{"content":%s}}]}`, list(id), list(entry+`,"top_logprobs":[`+entry+`}]}`))
	}
	return fmt.Appendf(nil, `{"output_ids":%s,"meta_info":{"output_token_logprobs":%s}}`, list(id), list(`[%[2]v,%[1]d,null]`))
}

// withoutRuns puts a space before each comma, so that no run matches.
func withoutRuns(body []byte) []byte { return bytes.ReplaceAll(body, []byte(","), []byte(" ,")) }

func TestRunsReadWhatTheScannerReads(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for _, name := range []string{"vllm", "vllm-generate", "sglang"} {
		for i := range 1000 {
			body, damaged := longReply(name, rng, 6), i%4 > 0
			if damaged {
				const marks = `09-.e,"[]{} `
				body[rng.IntN(len(body))] = marks[rng.IntN(len(marks))]
			}
			var got, want reply
			err := got.parse(Named(name), body)
			if want.parse(Named(name), withoutRuns(body)) != nil {
				require.True(t, damaged && err != nil, "%s", body)
				continue
			}
			require.NoError(t, err, "%s", body)
			want.tops, got.tops = nil, nil // they are unparsed JSON, and the two bodies differ in white space
			require.Equal(t, want, got, "%s", body)
			require.True(t, damaged || len(got.names) == 6 && len(got.logprobs) == 6, "%s", body)
		}
	}
}

func BenchmarkLongReply(b *testing.B) {
	const n = 20_000
	for _, name := range []string{"vllm", "vllm-generate", "sglang"} {
		body := longReply(name, rand.New(rand.NewPCG(1, 2)), n)
		for way, body := range map[string][]byte{"runs": body, "scanner": withoutRuns(body)} {
			b.Run(name+"/"+way, func(b *testing.B) {
				var r reply
				for b.Loop() {
					require.NoError(b, r.parse(Named(name), body))
				}
				b.ReportMetric(float64(len(body))/n, "B/id")
			})
		}
	}
}
