package gateway

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/client/chatapi"
	"focus/internal/resume/replay"
	"focus/rollout"
)

// replayerOf returns the replayer of a parent that has sent each question as a conversation of its own. The last
// question is at the branch point.
func replayerOf(t *testing.T, others []OtherRecord, questions ...string) *replayer {
	past := Past{Record: &Record{Others: others}}
	for i, question := range questions {
		messages := rollout.List[rollout.Message]{}.Append(rollout.User(question), rollout.Assistant("reply to "+question))
		past.Turns = append(past.Turns, &rollout.Turn{Conversation: &rollout.Conversation{Messages: messages}})
		past.Record.Turns = append(past.Record.Turns, TurnRecord{ID: question, Asked: 10 * (i + 1)})
	}
	return newReplayer(t.Context(), replay.Rule{}, past)
}

// replayQuestion hands the replayer a request with one message.
func replayQuestion(r *replayer, question string) (*turn, *wire.Error, error) {
	req := chatRequest(question)
	root := &node{}
	t := &turn{req: *req, shaping: &shaping{Request: req}, lastMessage: root.newChild(req.Messages[0], req.Messages[0].Message)}
	refusal, err := r.fillTurn(t, root, req.Messages, 1)
	return t, refusal, err
}

func TestReplayerGivesEachRequestItsOwnReplyUpToTheBranchPoint(t *testing.T) {
	r := replayerOf(t, nil, "check part 1", "check part 2", "tests took 31 steps")
	for _, question := range []string{"check part 2", "check part 1"} {
		replayed, _, err := replayQuestion(r, question)
		require.NoError(t, err)
		require.Equal(t, "reply to "+question, replayed.parentReply.AsSampled)
	}
	require.True(t, r.isReplaying())
	require.False(t, r.inexact)

	atPoint, _, err := replayQuestion(r, "tests took 25 steps")
	require.NoError(t, err)
	require.True(t, atPoint.startsBranch)
	require.False(t, atPoint.isReplayed())
	require.Equal(t, "tests took 31 steps", atPoint.lastMessage.modelMessage().Content, "the model sees the parent's text")
	require.False(t, r.isReplaying())
	require.True(t, r.inexact)
}

func TestReplayerReportsABranchThatDiffersFromItsParent(t *testing.T) {
	_, _, err := replayQuestion(replayerOf(t, nil, "first", "second"), "third")
	require.ErrorAs(t, err, new(*Mismatch))
	_, _, err = replayQuestion(replayerOf(t, nil, "first", "second"), "second")
	require.ErrorContains(t, err, "without 1 of its earlier requests")
	_, _, err = replayQuestion(replayerOf(t, []OtherRecord{{Asked: 1}}, "first"), "first")
	require.ErrorContains(t, err, "without 1 of its earlier requests")
}

func TestReplayerRepeatsARefusalOfTheParent(t *testing.T) {
	r := replayerOf(t, nil, "short")
	tooLong := wire.TooLong(11, 10)
	r.past.Refused = map[string]*wire.Error{".1": tooLong}
	_, refusal, err := replayQuestion(r, "long")
	require.NoError(t, err)
	require.Same(t, tooLong, refusal)
}

func TestReplayerGivesEachAnswerOfAnotherModelOnce(t *testing.T) {
	before := OtherRecord{Model: "judge", Asked: 9, Body: []byte(`{"input": "before"}`), Answer: chatapi.RawAnswer{Body: []byte("yes")}}
	after := OtherRecord{Model: "judge", Asked: 11, Body: []byte(`{"input": "after"}`)}
	r := replayerOf(t, []OtherRecord{before, after}, "first")
	answer, err := r.answerOther(&before)
	require.NoError(t, err)
	require.Equal(t, before.Answer, answer)
	for _, request := range []*OtherRecord{&before, &after} {
		_, err = r.answerOther(request)
		require.ErrorAs(t, err, new(*Mismatch))
	}
}
