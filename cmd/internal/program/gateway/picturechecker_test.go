package gateway

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

// renderingPolicy counts the prompts that it is asked to render, and fails each with err.
type renderingPolicy struct {
	policy.Policy
	prompts int
	err     error
}

func (p *renderingPolicy) Prepare([]rollout.Message, []rollout.ToolSchema) (policy.Prompt, error) {
	p.prompts++
	return policy.Prompt{}, p.err
}

func pictureCheckerOf(t *testing.T, p policy.Policy) *pictureChecker {
	return &pictureChecker{model: &Model{policy: p}, task: &rollout.Task{}, life: newLifecycle(t.Context(), newCounter()), waiting: new(waitTime)}
}

// requestWithSquares returns a request with these texts, whose last message has square pictures of these sizes.
func requestWithSquares(sizes []int, texts ...string) *wire.Request {
	req := chatRequest(texts...)
	last := &req.Messages[len(texts)-1]
	for _, size := range sizes {
		last.Pictures = append(last.Pictures, rollout.PlacedPicture{Width: size, Height: size})
	}
	return req
}

func TestPictureCheckerMeasuresEachSizeOnce(t *testing.T) {
	p := &renderingPolicy{}
	checker := pictureCheckerOf(t, p)
	require.NoError(t, checker.measureAll(requestWithSquares([]int{8, 8, 16}, "go")))
	require.NoError(t, checker.measureAll(requestWithSquares([]int{16, 32}, "go")))
	require.Equal(t, 3, p.prompts)
}

func TestPictureCheckerBlamesTheModelOnlyForASizeThatFollowsAReply(t *testing.T) {
	checker := pictureCheckerOf(t, &renderingPolicy{err: blame.Mark(blame.Refused, errors.New("bad size"))})
	var refusal *wire.Error
	require.ErrorAs(t, checker.measureAll(requestWithSquares([]int{8}, "go")), &refusal)
	require.NotEqual(t, wire.BadReply, refusal.Cause)
	require.ErrorAs(t, checker.measureAll(requestWithSquares([]int{8}, "go", "crop", "here")), &refusal)
	require.Equal(t, wire.BadReply, refusal.Cause)
	require.False(t, checker.life.isOver())
}

func TestPictureCheckerEndsTheSessionIfThePolicyFails(t *testing.T) {
	checker := pictureCheckerOf(t, &renderingPolicy{err: policy.ErrNoPictures})
	require.ErrorIs(t, checker.measureAll(requestWithSquares([]int{8}, "go")), errSessionOver)
	require.ErrorIs(t, checker.life.stopCauses().err, policy.ErrNoPictures)
}
