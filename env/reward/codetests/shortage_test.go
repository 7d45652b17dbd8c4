package codetests

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/rollout"
)

var errShort = blame.Shortage(errors.New("the host had no memory left"))

func TestAReplyIsTestedAgainAfterAShortage(t *testing.T) {
	for _, c := range []struct {
		name, row, call string
		step            step
		want            float64
	}{
		{"a sandbox does not start", programRow(1), "open 1", right, 1},
		{"a program is hit", programRow(1), "run program 1", right, 1},
		{"a function is hit", functionRow(1), "kill 1", right, 1},
		{"asserts that pass are hit", assertsRow(1), "check host 1", right, 1},
		{"asserts that fail are hit", assertsRow(1), "check host 1", wrong, 0},
		{"the checker is hit", functionRow(1), "check host 1", wrong, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			calm := &fakeHost{steps: []step{c.step}}
			scoreOn(t, calm, Config{}, c.row)
			h := &fakeHost{steps: []step{c.step}, errs: map[string]error{c.call: errShort}}
			assert.Equal(t, &c.want, scoreOn(t, h, Config{}, c.row).Value)
			assert.Greater(t, h.calls["open"], calm.calls["open"], "the score is that of the first try")
		})
	}
}

func TestAReplyThatNeverFitsStopsTheJob(t *testing.T) {
	h := &fakeHost{steps: []step{right}, errs: map[string]error{}}
	for try := range 100 {
		h.errs[fmt.Sprint("run program ", try)] = errShort
	}
	score := scoreOn(t, h, Config{}, programRow(1))
	assert.Nil(t, score.Value)
	require.Equal(t, blame.Job, blame.Of(score.Failure))
	assert.Contains(t, score.Failure.Detail, "no memory left")
}

func TestAScriptThatAShortageEndsIsNotTheFaultOfTheCode(t *testing.T) {
	assert.False(t, codeCanCause(errors.Join(errNoAnswer, errShort)))
}

func TestAShortageInTheCheckOfRowsStaysOne(t *testing.T) {
	s := &scorer{openBox: func(context.Context) (box, error) { return nil, errShort }}
	assert.True(t, blame.IsShortage(s.check([]rollout.Task{{Row: []byte(assertsRow(1))}})))
}
