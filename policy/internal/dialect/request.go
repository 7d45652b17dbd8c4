package dialect

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"focus/rollout"
)

// Request asks for one reply, or for the logprobs of a prompt.
type Request struct {
	// Model and Adapter are the names of the model and of its LoRA adapter, as the server's [Identity] has them.
	Model, Adapter string
	Prompt         rollout.Tokens
	Sampling       rollout.SamplingParams
	// Max is the most tokens to sample. The prompt and Max together must fit the context length.
	Max int
	// Earlier has the logprobs of the earlier parts of a reply that is sampled in several requests. Their tokens are
	// the end of the prompt. Earlier is not sent.
	Earlier []float32
	// Unseeded leaves out the seed of Sampling.
	Unseeded bool
	// Echo asks the server to return the prompt.
	Echo bool
	// Score asks for the logprobs of the prompt.
	Score bool
	// ScoreFrom is the position before which no logprobs are needed. A server may send them anyway.
	ScoreFrom int
	// Top is how many alternatives the server returns for each id.
	Top int
	// Experts is the shape of the routed experts of one token, if the model's folder tells it. It is not sent.
	Experts []int
	// NeedsTopK says that the server is a vLLM that returns sampling masks.
	NeedsTopK bool
	// Priority is the request's priority in the server's scheduler, and Salt separates prefix caches. They are not sent
	// if they are zero.
	Priority int
	Salt     string
	// Rank is the data-parallel rank that takes the request. It is sent only with NamesRank.
	Rank      int
	NamesRank bool
	// Mark is the placeholder that is sent in place of the ids of each image. PictureSalt is part of the key under
	// which the server caches an image, and differs between any two sets of weights.
	Mark        []rollout.TokenID
	PictureSalt string
	// Expand asks only for the prompt with the image placeholders expanded by the server. It needs Echo.
	Expand bool
	// ID identifies this attempt of the request. Session is the same for requests with a common prefix.
	ID, Session string
}

// appendPrompt appends the token ids of the prompt as a JSON list.
func appendPrompt(b []byte, o *Request) []byte {
	b = append(slices.Grow(b, 8*o.Prompt.Len()+1024), '[')
	if o.Prompt.HasPictures() {
		return closeList(appendUnexpanded(b, o))
	}
	for part := range o.Prompt.Chunks() {
		b = appendIDs(b, part)
	}
	return closeList(b)
}

func closeList(b []byte) []byte { return append(bytes.TrimSuffix(b, []byte(",")), ']') }

// appendSampling appends the sampling parameters that have the same name on all servers.
func appendSampling(b []byte, o *Request) []byte {
	b = appendFloat(append(b, `,"temperature":`...), o.Sampling.Temperature)
	b = appendFloat(append(b, `,"top_p":`...), o.Sampling.TopP)
	b = appendFloat(append(b, `,"min_p":`...), o.Sampling.MinP)
	if stops := o.Sampling.StopStrings; len(stops) > 0 {
		b = append(b, `,"stop":[`...)
		for _, stop := range stops {
			b = append(appendJSON(b, stop), ',')
		}
		b = closeList(b)
	}
	return append(b, `,"presence_penalty":0,"frequency_penalty":0`...)
}

// appendSeed appends the seed under a key, unless the request has none.
func appendSeed(b []byte, key string, o *Request) []byte {
	if o.Unseeded {
		return b
	}
	return strconv.AppendInt(append(b, key...), o.Sampling.Seed, 10)
}

func appendStops(b []byte, o *Request) []byte {
	return closeList(appendIDs(append(b, `,"stop_token_ids":[`...), o.Sampling.StopIDs))
}

// appendScheduling appends the request's priority and its salt for the prefix cache, if they are set.
func appendScheduling(b []byte, o *Request) []byte {
	if o.Priority != 0 {
		b = appendInt(b, `,"priority":`, o.Priority)
	}
	if o.Salt != "" {
		b = appendJSON(append(b, `,"cache_salt":`...), o.Salt)
	}
	return b
}

func appendInt(b []byte, key string, n int) []byte {
	return strconv.AppendInt(append(b, key...), int64(n), 10)
}

func appendFloat(b []byte, v float64) []byte { return strconv.AppendFloat(b, v, 'g', -1, 64) }

func appendJSON(b []byte, s string) []byte {
	q, err := json.Marshal(s)
	if err != nil {
		panic(err) // encoding a string cannot fail
	}
	return append(b, q...)
}

// maxSalt is the most characters that vLLM accepts in a cache salt. That limit and the forbidden
// characters are in entrypoints/generate/base/protocol.py of vLLM 0.32.0.
const maxSalt = 128

// Salt turns a version into a valid cache salt. If it has to change the
// version, it adds a hash, so that different versions have different salts.
func Salt(v rollout.PolicyVersion) string {
	clean := strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' || strings.ContainsRune(`@/\`, r) {
			return '_'
		}
		return r
	}, string(v))
	if clean == string(v) && len(clean) <= maxSalt {
		return clean
	}
	return fmt.Sprintf("%.100s-%s", clean, rollout.DeriveID("salt", string(v)))
}
