package termtask

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/fault/blame"
	"focus/internal/sandbox"
)

func TestARefusalThatAShortageCausesIsNoScore(t *testing.T) {
	short := blame.Shortage(errors.New("the disk was full"))
	_, err := blameModel(t.Context(), report{}, errors.Join(sandbox.ErrRefused, short))
	assert.True(t, blame.IsShortage(err), "the rollout would get 0")
}
