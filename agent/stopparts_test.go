package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/turn/replytext"
	"focus/parser"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// takeFixed takes a turn in which each request gets the same reply.
func takeFixed(t *testing.T, c Config, reply fixedReply, stops ...string) *Taken {
	t.Helper()
	r := &Request{Prompt: policy.Prompt{Tokens: rollout.NewTokens(1)}, Stop: stops}
	taken, err := newAgent(t, c).Take(t.Context(), &Expansion{Replies: reply}, r)
	require.NoError(t, err)
	return taken
}

// The ids of a chat API have the reasoning between the usual tags, whatever markers the parser has.
func TestAStopStringDoesNotCountInTheReasoningOfAChatAPI(t *testing.T) {
	otherMarkers, err := parser.WithReasoning(parser.Text(), "[THINK]", "[/THINK]")
	require.NoError(t, err)
	chatAPI := lacking{scripted.New(nil), func(can *policy.Abilities) { can.ExactTokens = false }}
	reply := fixedReply{Tokens: scripted.Encode("<think>a;b</think>c;d"), Finish: rollout.FinishLength, Matched: -1}
	taken := takeFixed(t, Config{Policy: chatAPI, Env: counting{}, Parser: otherMarkers}, reply, ";")
	require.Equal(t, scripted.Encode("<think>a;b</think>c;"), taken.Turn.Sampled())
}

func TestAReplyWithoutStopStringsEndsWhereThePolicyStops(t *testing.T) {
	reply := fixedReply{Tokens: scripted.Encode("abc"), Finish: rollout.FinishStop, Matched: -1}
	taken := takeFixed(t, Config{Policy: scripted.New(nil)}, reply)
	require.Equal(t, reply.Tokens, taken.Turn.Sampled())
	require.Equal(t, rollout.FinishStop, taken.Turn.Finish)
	require.Empty(t, taken.AsSampled, "the request has not asked for it")
}

func TestTheTimeOfAReplyIsTheSumOfItsRequests(t *testing.T) {
	part := fixedReply{Tokens: scripted.Encode("ab"), Finish: rollout.FinishStop, Matched: -1, Started: longAgo, Latency: time.Hour}
	taken := takeFixed(t, Config{Policy: scripted.New(nil)}, part, "ba")
	require.Equal(t, scripted.Encode("aba"), taken.Turn.Sampled())
	require.Equal(t, 2*time.Hour, taken.Turn.Timing.Generate)
}

func TestTheIDsAfterTheEndOfASegmentAreCounted(t *testing.T) {
	w := newWriter("a.bcd")
	w.ignoresStops = true
	s := playTask(t, newAgent(t, Config{Policy: w, Context: segmentsOf(20, ".")}))
	require.Equal(t, []string{"a.", "bcd"}, sampledTexts(s))
	require.Equal(t, 4, s.Counts[replytext.CountAfterStop], "three letters and the stop id")
}
