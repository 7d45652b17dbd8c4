package dialect

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strconv"

	"focus/policy"
)

// rankHeader is the HTTP header that tells vLLM which data-parallel rank should take a request, on both of its routes
// (vLLM 0.32.0, _get_data_parallel_rank in entrypoints/generate/base/serving.py).
const rankHeader = "X-Data-Parallel-Rank"

// SGLangRankFields returns the fields that tell SGLang which data-parallel rank should take a request. Older releases
// know only the second one, and each release ignores a field that it does not know.
func SGLangRankFields() [2]string { return [2]string{"routed_dp_rank", "data_parallel_rank"} }

// maxRanks is more data-parallel ranks than any server has. It limits the memory that a wrong answer of a server can
// cost.
const maxRanks = 4096

// WithRank returns a Conn whose requests ask vLLM for one of its ranks.
func (c *Conn) WithRank(rank int) *Conn {
	with := *c
	with.rank = strconv.Itoa(rank)
	return &with
}

// sglangRanks has the fields of SGLang's server info that count its ranks.
type sglangRanks struct {
	Replicas        int `json:"dp_size"`
	AttentionGroups int `json:"attn_dp_size"`
}

// count returns the number of data-parallel ranks, as num_dp_ranks_of does in srt/runtime_context.py of SGLang 1.0.1.
func (s sglangRanks) count() int {
	return min(maxRanks, min(maxRanks, max(1, s.Replicas))*min(maxRanks, max(1, s.AttentionGroups)))
}

// SGLangRanks returns how many data-parallel ranks an SGLang has. It is 1 if the server does not tell that.
// An error says that it has not answered.
func SGLangRanks(ctx context.Context, c *Conn) (int, error) {
	var got sglangRanks
	if err := c.Call(ctx, "/server_info", nil, &got); unanswered(err) {
		return 0, err
	}
	return got.count(), nil
}

// VLLMRanks returns how many data-parallel ranks a vLLM has. It is 1 if the server does not tell that. An error says
// that it has not answered.
func VLLMRanks(ctx context.Context, c *Conn) (int, error) {
	loads, err := vllmMetrics().read(ctx, c)
	if unanswered(err) {
		return 0, err
	}
	return max(1, len(loads)), nil
}

// noRankText matches what vLLM and SGLang say about a rank that they do not have.
var noRankText = regexp.MustCompile(`(data_parallel_rank|routed_dp_rank)[ =]\d+ (is )?out of range`)

// LacksRank reports whether err says that the server does not have the rank that a request has named.
func LacksRank(err error) bool {
	e, ok := errors.AsType[*policy.Error](err)
	return ok && e.Status != http.StatusOK && noRankText.MatchString(e.Detail)
}
