package pool

import (
	"cmp"
	"time"
)

const (
	// averageOver is roughly the number of recent values that a moving average covers.
	averageOver = 64
	// blockRounding is the most tokens that a sequence takes in a server's KV cache beyond its length: half a block of
	// 128 for rounding, and the last block, which is not reused.
	blockRounding = 192
	// firstReplyReserve is the number of tokens that are reserved for a reply until the pool has seen one.
	firstReplyReserve = 1024
	// During a tool call, a conversation keeps its room in the KV cache for the time of idleRequests average requests,
	// and at most for maxIdleLimit. After that, the smaller batches that its tokens cause cost more than computing the
	// tokens again.
	idleRequests = 16
	maxIdleLimit = time.Minute
	// slowTools is the mean time of a tool call from which on conversations keep no room in the KV cache during their
	// tool calls.
	slowTools = 20 * time.Second
)

// averages has moving averages over all conversations of the pool. They predict how many tokens and how much time a
// turn will need.
type averages struct {
	replyTokens float64
	replyTime   time.Duration
	// observationTokens is the mean number of tokens that a prompt adds to the previous prompt and its reply. toolTime
	// is the mean time from a reply to the next request.
	observationTokens float64
	toolTime          time.Duration
	// replies and observations count the values in the averages, up to averageOver.
	replies, observations int
}

func (a *averages) addReply(tokens int, took time.Duration) {
	a.replies = min(a.replies+1, averageOver)
	a.replyTokens += (float64(tokens) - a.replyTokens) / float64(a.replies)
	a.replyTime += (took - a.replyTime) / time.Duration(a.replies)
}

func (a *averages) addObservation(tokens int, took time.Duration) {
	a.observations = min(a.observations+1, averageOver)
	a.observationTokens += (float64(tokens) - a.observationTokens) / float64(a.observations)
	// Cap the time: a rare tool call of five minutes holds its tokens only until the idle limit, so it must not make
	// all tools seem slow.
	took = min(took, maxIdleLimit)
	a.toolTime += (took - a.toolTime) / time.Duration(a.observations)
}

// observationReserve returns the tokens that a conversation needs beyond its prompt and its reply: for its
// next observation, and because servers round up to whole blocks.
func (a *averages) observationReserve() int {
	if a.observationTokens < 1 {
		return 0 // the job has no observations, and the reserve for a reply covers the rounding
	}
	return int(a.observationTokens) + blockRounding
}

// replyReserve returns the tokens to keep free in the KV cache for a reply of at most maxTokens.
func (a *averages) replyReserve(maxTokens int) int {
	// Most replies are far below their limit. If they have 200 tokens on average, a request that may sample
	// 8,192 reserves 400.
	return min(maxTokens, cmp.Or(int(2*a.replyTokens), firstReplyReserve))
}

// idleLimit returns how long a conversation may be idle between two requests before [Member.reclaim] may evict it from
// the KV cache.
func (a *averages) idleLimit() time.Duration {
	// If most tools are slow, the cache is full of conversations that do nothing, and computing prefixes again is
	// cheaper. With replies of 1 s, the limit is 16 s for tools that take no time, and 12 s for tools of 10 s.
	slowness := min(1, a.toolTime.Seconds()/slowTools.Seconds())
	return time.Duration(float64(min(idleRequests*a.replyTime, maxIdleLimit)) * (1 - slowness*slowness))
}

// Part returns how many ids one request of a long reply should sample after a prompt of this length. Between two parts,
// the conversation can wait or move. Shorter parts would cost more requests, and longer ones would reserve more of the
// KV cache without using it.
func Part(prompt int) int { return min(max(512, prompt/8), 2048) }

// OpenEndedPart is the most ids that one request should sample of a reply whose limit nobody has chosen.
const OpenEndedPart = 4096
