package notice_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
)

func listen(c *notice.Channel) *[]string {
	var lines []string
	c.Listen(func(w notice.Warning) { lines = append(lines, w.String()) })
	return &lines
}

func TestAWarningIsPassedOnOnce(t *testing.T) {
	var c notice.Channel
	c.Warn(notice.ReplyCut, "1 is cut")
	lines := listen(&c)
	c.Warn(notice.ReplyCut, "2 are cut")
	c.Warn(notice.NoReward, "")
	c.WarnAbout(notice.ToolError, "KeyError", "a\n  traceback")
	c.WarnAbout(notice.ToolError, "KeyError", "b")
	c.WarnAbout(notice.ToolError, "OSError", "c")
	c.WarnEach(notice.EnvOwn, "c", "d", "d")
	assert.Equal(t, []string{"1 is cut [reply-cut]", "a [tool-error]\n  traceback", "c [tool-error]", "d [env-warning]"}, *lines)
	assert.Equal(t, []string{"1 is cut", "a\n  traceback", "c", "d"}, c.Texts())
	assert.True(t, c.Has(notice.ToolError, "OSError"))
	assert.False(t, c.Has(notice.ToolError, ""))
	assert.NoError(t, c.Err())
}

func TestRulesDropAWarningOrMakeItAnError(t *testing.T) {
	c := notice.New(notice.Rules{"tool-error": notice.Ignore, "reply-cut": notice.Error, "no-reward": notice.Show})
	lines := listen(c)
	c.Warn(notice.ToolError, "raised")
	c.WarnEach(notice.EnvOwn, "raised")
	c.Warn(notice.NoReward, "none")
	require.NoError(t, c.Err())
	c.Warn(notice.ReplyCut, "cut")
	assert.Equal(t, []string{"none [no-reward]", "cut [reply-cut]"}, *lines)
	assert.Equal(t, []string{"none", "cut"}, c.Texts())
	assert.ErrorContains(t, c.Err(), "warnings.reply-cut is error")
}

func TestRulesNameTheNearestCode(t *testing.T) {
	err := notice.Rules{"reply-cot": notice.Ignore, "value-converted": notice.Ignore, "no-reward": "off"}.Validate()
	assert.ErrorContains(t, err, "warnings.reply-cot: no warning has this code")
	assert.ErrorContains(t, err, "reply-cut")
	assert.ErrorContains(t, err, `warnings.no-reward: "off" must be`)
}

func TestOneCodeDoesNotFillTheScreen(t *testing.T) {
	var c notice.Channel
	for i := range 1000 {
		c.WarnEach(notice.TaskSkipped, fmt.Sprint("task ", i))
	}
	c.Warn(notice.ReplyCut, "cut")
	assert.Equal(t, []string{"task 49", "there are more warnings of the kind task-skipped, which are not shown", "cut"}, c.Texts()[49:])
}

func TestOnlyWithoutAChannelAWriterGetsTheWarnings(t *testing.T) {
	var out strings.Builder
	var none *notice.Channel
	c := new(notice.Channel)
	c.Or(&out).Warn(notice.ReplyCut, "to the job")
	none.Or(&out).Warn(notice.ReplyCut, "to a user's writer")
	none.Or(nil).Warn(notice.ReplyCut, "to nobody")
	assert.Equal(t, []string{"to the job"}, c.Texts())
	assert.Equal(t, "warning: to a user's writer\n", out.String())
}

func TestEachCodeHasACauseAndACure(t *testing.T) {
	name := regexp.MustCompile(`^[a-z]+(-[a-z]+)*$`)
	sentences := regexp.MustCompile(`^[^|\n]{10,}\.$`)
	for _, e := range notice.Catalogue() {
		assert.Regexp(t, name, e.Code.String())
		assert.Regexp(t, sentences, e.Cause, e.Code)
		assert.Regexp(t, sentences, e.Cure, e.Code)
	}
}

func TestARefusalStopsUnlessTheRulesNameIt(t *testing.T) {
	for action, stops := range map[notice.Action]bool{"": true, notice.Error: true, notice.Show: false, notice.Ignore: false} {
		rules := notice.Rules{}
		if action != "" {
			rules[notice.TextCut.Name] = action
		}
		c := notice.New(rules)
		c.Warn(notice.TextCut, "put the sentence in quotes")
		if stops {
			assert.EqualError(t, c.Err(), "put the sentence in quotes [text-cut]", action)
		} else {
			assert.NoError(t, c.Err(), action)
		}
	}
}
