package job

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

func TestTheCauseOfABadRowDoesNotNameIt(t *testing.T) {
	task := rollout.Task{ID: "hello", Origin: "tasks/hello"}
	for _, c := range []struct{ name, err, want string }{
		{"the output of tests", "tasks/hello: the reference solution gets 0:\ntest_a failed\nmore", "the reference solution gets 0"},
		{"the id", "tasks/hello: task hello cannot be played: no GPUs", "the task cannot be played: no GPUs"},
		{"numbers and texts", `input_output: test 1: 12 inputs for "a b"`, "input_output: …: … inputs for …"},
		{"a package", "reward tests: tasks/hello: unusable: Python lacks the package faker: install it", "reward tests: unusable: Python lacks the package faker"},
	} {
		t.Run(c.name, func(t *testing.T) { assert.Equal(t, c.want, causeOf(errors.New(c.err), task)) })
	}
}
