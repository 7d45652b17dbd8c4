package fake

import (
	"maps"
	"slices"
)

// Fault is a way to fail.
type Fault string

// Faults of the connection.
const (
	ResetBefore Fault = "reset_before"
	ResetAfter  Fault = "reset_after"
	ResetDuring Fault = "reset_during"
	Stall       Fault = "stall"
	StallDuring Fault = "stall_during"
)

// Replies that are not a completion.
const (
	CutJSON Fault = "cut_json"
	Garbage Fault = "garbage"
	HTTP400 Fault = "http_400"
	HTTP401 Fault = "http_401"
	HTTP404 Fault = "http_404"
	HTTP429 Fault = "http_429"
	HTTP500 Fault = "http_500"
	HTTP503 Fault = "http_503"
	Streams Fault = "streams"
)

// Completions with wrong content.
const (
	NoTokenIDs       Fault = "no_token_ids"
	NoLogprobs       Fault = "no_logprobs"
	NullLogprob      Fault = "null_logprob"
	NaNLogprob       Fault = "nan_logprob"
	UnknownLogprob   Fault = "unknown_logprob"
	PositiveLogprob  Fault = "positive_logprob"
	ZeroLogprobs     Fault = "zero_logprobs"
	ShortLogprobs    Fault = "short_logprobs"
	LongLogprobs     Fault = "long_logprobs"
	WrongUsage       Fault = "wrong_usage"
	EchoAltered      Fault = "echo_altered"
	PromptTruncated  Fault = "prompt_truncated"
	IgnoresMaxTokens Fault = "ignores_max_tokens"
	StrangeID        Fault = "strange_id"
	FinishLength     Fault = "finish_length"
	FinishStop       Fault = "finish_stop"
	NoFinish         Fault = "no_finish"
	AbortPartial     Fault = "abort_partial"
	AbortEmpty       Fault = "abort_empty"
	WrongModel       Fault = "wrong_model"
)

// Slow is a delay: the reply is correct, but Rule.Delay late.
const Slow Fault = "slow"

var sentences = map[Fault]string{
	ResetBefore:      "The connection is reset before the request is read.",
	ResetAfter:       "The connection is reset after the request was read, without a reply.",
	ResetDuring:      "The connection is reset in the middle of the reply.",
	Stall:            "The server sends nothing until the client disconnects.",
	StallDuring:      "The server sends half of the reply, and then nothing until the client disconnects.",
	CutJSON:          "The HTTP reply is complete, but its JSON ends early.",
	Garbage:          "The status is 200, but the body is a page of HTML.",
	HTTP400:          "400 BadRequestError.",
	HTTP401:          "401 with a bare string, as vLLM's API key check answers.",
	HTTP404:          "404 NotFoundError: no such model.",
	HTTP429:          "429, with Retry-After if the rule has one.",
	HTTP500:          "500 InternalServerError, and then the connection closes without notice.",
	HTTP503:          "503 Service Unavailable, with Retry-After if the rule has one.",
	Streams:          "The reply is a stream, although the client did not ask for one.",
	NoTokenIDs:       "token_ids and prompt_token_ids are null.",
	NoLogprobs:       "logprobs are null.",
	NullLogprob:      "The logprob of the last id is null.",
	NaNLogprob:       "The logprob of the last id is NaN, which is not JSON.",
	UnknownLogprob:   "The logprob of the last id is -9999, which vLLM uses for unknown.",
	PositiveLogprob:  "The logprob of the last id is above 0.",
	ZeroLogprobs:     "Every logprob is 0, also in an echoed prompt.",
	ShortLogprobs:    "There is one logprob too few.",
	LongLogprobs:     "There is one logprob too many.",
	WrongUsage:       "usage counts one id too many.",
	EchoAltered:      "The last id of prompt_token_ids is wrong.",
	PromptTruncated:  "The first id of the prompt is missing, also in the echo and in usage.",
	IgnoresMaxTokens: "The reply has one id more than max_tokens.",
	StrangeID:        "The last id is outside the vocabulary.",
	FinishLength:     "finish_reason is length, but the reply has fewer than max_tokens ids.",
	FinishStop:       "finish_reason is stop, but the last id is not a stop id.",
	NoFinish:         "finish_reason is null.",
	AbortPartial:     "finish_reason is abort, with the first half of the ids.",
	AbortEmpty:       "finish_reason is abort, without ids.",
	WrongModel:       "The reply names another model.",
	Slow:             "The reply is correct but late.",
}

// Faults returns all faults, sorted.
func Faults() []Fault { return slices.Sorted(maps.Keys(sentences)) }

// Sentence says what the fault does. It is empty for an unknown fault.
func (f Fault) Sentence() string { return sentences[f] }
