package teacher

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/rollout"
)

func TestATeacherMustExpandPicturesAsThePolicyDoes(t *testing.T) {
	p, mark := rollout.Picture{SHA256: "a", Width: 8, Height: 8}, []rollout.TokenID{7}
	row := rollout.NewTokens(1, 2).AppendPicture(p, mark, []rollout.TokenID{7, 7}).Append(3)
	for name, c := range map[string]struct {
		own  rollout.Tokens
		want error
	}{
		"the same":     {rollout.NewTokens(9).AppendPicture(p, mark, []rollout.TokenID{7, 7}), nil},
		"more ids":     {rollout.NewTokens(9).AppendPicture(p, mark, []rollout.TokenID{7, 7, 7}), policy.ErrNoPictures},
		"another mark": {rollout.NewTokens(9).AppendPicture(p, []rollout.TokenID{8}, []rollout.TokenID{7, 7}), policy.ErrNoPictures},
		"left out":     {rollout.NewTokens(9), policy.ErrNoPictures},
	} {
		teacher := &Teacher{PrepareOwn: func([]rollout.Message, []rollout.ToolSchema) (policy.Prompt, error) {
			return policy.Prompt{Tokens: c.own}, nil
		}}
		require.ErrorIs(t, teacher.CheckPictures(row), c.want, name)
	}
}
