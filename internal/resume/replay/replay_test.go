package replay

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestCompare(t *testing.T) {
	for _, c := range []struct {
		name, ignore, recorded, replayed string
		want                             Verdict
		detail                           string
	}{
		{name: "equal", recorded: "3 failed", replayed: "3 failed", want: Same},
		{name: "an ignored time", ignore: `in \S+s`, recorded: "3 failed in 0.1s", replayed: "3 failed in 0.25s", want: Same},
		{name: "an ignored word that only one has", ignore: `cached `, recorded: "cached build", replayed: "build", want: Same},
		{name: "an ignored exit code", ignore: `exit code \d`, recorded: "exit code 1", replayed: "exit code 0", want: Same},

		{name: "another number", recorded: "3 failed", replayed: "0 failed", want: Similar},
		{name: "another number beside an ignored time", ignore: `in \S+s`, recorded: "3 failed in 1s", replayed: "0 failed in 2s", want: Similar},
		{name: "numbers that change places", recorded: "3 failed, 0 passed", replayed: "0 failed, 3 passed", want: Similar},
		{name: "a hash without digits", recorded: "commit 12ab34f", replayed: "commit cafebad", want: Similar},
		{name: "lines in another order", recorded: "one\ntwo\n", replayed: "two\none\n", want: Similar},
		{name: "lines of a JSON text in another order", recorded: `"one\ntwo"`, replayed: `"two\none"`, want: Similar},
		{name: "a blank at the end", recorded: "ok", replayed: "ok ", want: Similar},

		{name: "an exit code", recorded: "[exit code 0]", replayed: "[exit code 1]", want: OtherExitCode, detail: "[1], and had [0]"},
		{name: "a return code", recorded: "<returncode>0</returncode>", replayed: "<returncode>-9</returncode>", want: OtherExitCode, detail: "[-9], and had [0]"},
		{name: "a word", recorded: "1 test passed", replayed: "1 test failed", want: OtherWord, detail: `"failed"`},
		{name: "one more word", recorded: "ok", replayed: "ok warning", want: OtherWord, detail: `"warning"`},
		{name: "a word once less", recorded: "ok ok", replayed: "ok", want: OtherWord, detail: `"ok"`},
		{name: "a word between an ignored part and a number", ignore: `-+`, recorded: "passed--1", replayed: "failed--1", want: OtherWord, detail: `"failed"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			rule, err := Compile(c.ignore)
			require.NoError(t, err)
			got, detail := rule.Compare(c.recorded, c.replayed)
			assert.Equal(t, c.want, got)
			if c.detail == "" {
				assert.Empty(t, detail)
			} else {
				assert.Contains(t, detail, c.detail)
			}

			// Environments compare stripped observations, which must agree with the verdict.
			observed := func(text string) *rollout.Transition {
				original := &rollout.Transition{Observations: []rollout.Message{rollout.User(text)}}
				stripped := rule.StripObservations(original)
				assert.Equal(t, text, original.Observations[0].Content, "the model must still see the whole text")
				return stripped
			}
			assert.Equal(t, c.want == Same, assert.ObjectsAreEqual(observed(c.recorded), observed(c.replayed)))
		})
	}
}

func TestCompile(t *testing.T) {
	rule, err := Compile(`\d+`, "", "x")
	require.NoError(t, err)
	assert.Equal(t, "a_b_", rule.Mask("a12bx", "_"))
	assert.False(t, rule.IsZero())
	assert.True(t, Ignoring(nil).IsZero())

	_, err = Compile("a", "(")
	assert.ErrorContains(t, err, "missing closing )")
}

func TestExcerptsShowTheFirstDifference(t *testing.T) {
	start := strings.Repeat("é", 50) + "-"
	want, got := Excerpts(start+strings.Repeat("a", 100), start+"b")
	assert.Equal(t, strings.Repeat("é", 9)+"-"+strings.Repeat("a", 60), want)
	assert.Equal(t, strings.Repeat("é", 9)+"-b", got)
}
