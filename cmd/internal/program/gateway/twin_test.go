package gateway

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestOnlyARequestThatCameWithAnotherIsNoBranchPoint(t *testing.T) {
	for delay, isPoint := range map[time.Duration]bool{time.Millisecond: false, time.Second: true} {
		slow := &turn{workspaceRecorded: true, delivered: true, requestedAt: 1, repliedAt: 4}
		beside := &turn{delivered: true, requestedAt: 2, repliedAt: 3, requestTime: slow.requestTime.Add(delay)}
		markBranchPoints([]*turn{slow, beside})
		assert.Equal(t, isPoint, slow.isBranchPoint, "the second request comes after %s", delay)

		dropOverlappedPoints([]*turn{slow}, []*otherCall{{Asked: 2, answeredAt: 3, requestTime: beside.requestTime}})
		assert.Equal(t, isPoint, slow.workspaceRecorded, "a request for another model comes after %s", delay)
	}
}

// shown is what a program sends before its second reply.
type shown struct{ question, toolText, exampleCall string }

func (s shown) play(ask askFunc) {
	example := obj{"role": "assistant", "tool_calls": []obj{{"id": "a", "function": obj{"name": "f", "arguments": s.exampleCall}}}}
	tools := []obj{{"function": obj{"name": "f", "description": s.toolText}}}
	history := []obj{user("go"), example, {"role": "tool", "tool_call_id": "a", "content": "ok"}}
	if first := ask("first", with(body(history...), "tools", tools)); first != nil {
		ask("second", with(body(append(history, first, user(s.question))...), "tools", tools))
	}
}

func TestAnExactReplayTakesNoSimilarRequest(t *testing.T) {
	r := open(t, setup{Volatile: []string{`at \d+`}})
	parent, record, _, err := r.play("0", steadyWorkspace{}, Past{}, shown{"Say 2 at 10.", "Up to 5 at 10.", `{"n": 1}`}.play)
	require.NoError(t, err)
	record.Exact = true
	for wantErr, twin := range map[string]shown{
		"":                             {"Say 2 at 11.", "Up to 5 at 11.", `{"n":1}`},
		`a user message has "Say 3 ."`: {"Say 3 at 10.", "Up to 5 at 10.", `{"n": 1}`},
		`the tool f has "Up to 6`:      {"Say 2 at 10.", "Up to 6 at 10.", `{"n": 1}`},
		"has other tool calls":         {"Say 2 at 10.", "Up to 5 at 10.", `{"n": 2}`},
	} {
		_, _, _, err := r.play("1", steadyWorkspace{}, pastOf(parent, record, 1), twin.play)
		if wantErr == "" {
			assert.NoError(t, err)
		} else {
			assert.ErrorContains(t, err, wantErr)
		}
	}
}

// secondOpinion is a program that asks whether its first answer is good. After "no", another solver starts anew.
func secondOpinion(verdict string) program {
	return func(ask askFunc) {
		ask("the first answer", body(user("go")))
		ask(verdict, obj{"messages": []obj{system("You judge."), user("Good?")}})
		if verdict == "no" {
			ask("the second answer", body(system("You try harder."), user("go")))
		}
	}
}

func TestABranchHasTheAnswerThatItWouldHaveAlone(t *testing.T) {
	answers := map[string]string{"yes": "the first answer", "no": "the second answer"}
	for ofParent, ofBranch := range map[string]string{"no": "yes", "yes": "no"} {
		r := open(t)
		parent, record, _, err := r.play("0", steadyWorkspace{}, Past{}, secondOpinion(ofParent))
		require.NoError(t, err)
		branch, _, _, err := r.play("1", steadyWorkspace{}, pastOf(parent, record, 1), secondOpinion(ofBranch))
		require.NoError(t, err)
		for want, s := range map[string]rollout.State{answers[ofParent]: parent, answers[ofBranch]: branch} {
			completion := s.Episode().Main().Completion()
			require.Len(t, completion, 1)
			assert.Equal(t, want, completion[0].Content)
			assert.Equal(t, want, s.Live().Conversation.Messages.At(s.Live().Covers-1).Content)
		}
		rowsOfBranch(t, parent, branch, 1)
	}
}

func TestTheLastRowIsValidIfTheReplyAtABranchPointIsThrownAway(t *testing.T) {
	askingTwice := func(ask askFunc) {
		history := []obj{user("go"), ask("first", body(user("go"))), user("on")}
		ask("bad", body(history...))
		ask("good", body(history...))
	}
	r := open(t)
	parent, record, _, err := r.play("0", steadyWorkspace{}, Past{}, askingTwice)
	require.NoError(t, err)
	branch, _, _, err := r.play("1", steadyWorkspace{}, pastOf(parent, record, 1), askingTwice)
	require.NoError(t, err)
	rows := rowsOfBranch(t, parent, branch, 1)
	require.Len(t, rows, 2)
	assert.True(t, rows[0].Unused())
	assert.False(t, rows[1].Unused())
}
