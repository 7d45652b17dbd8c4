package truth

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/stretchr/testify/require"
)

// givenReplies solve the game.
var givenReplies = [gameSteps]string{"abcdefghaa", "abcdefghbb", "abcdefghcc", "abcdefghdd", "abcdefghee"}

// firstStart is where a task starts when it comes for the first time, with a step of 2.
const firstStart = gameSteps - 2

// bringConversations gives the tasks of some seeds a solved conversation. That of a game with luck is not reproduced.
func (s *setting) bringConversations(seed uint64) {
	s.Starts = seed%5 == 3 && !s.Terminal
	if s.Starts {
		s.Sources[0].LuckFrom = never
	}
}

// givenOf returns the given replies of a rollout's first row. A fold may have removed those of a task from the prompt.
func (s setting) givenOf(first row) []string {
	if s.Own {
		return repliesOf(first)[:first.Given]
	}
	return givenReplies[:first.Given]
}

func givenAnswer(step int) string { return fmt.Sprintf("[%d:same]", step) }

func solvedGame() (messages []object) {
	for i, reply := range givenReplies {
		messages = append(messages, object{"role": "assistant", "content": reply}, object{"role": "user", "content": givenAnswer(i+1) + strings.Repeat(".", 60)})
	}
	return messages
}

// reproduces reports whether the conversation of a task goes as it is written.
func (s setting) reproduces(task string) bool {
	return s.Starts && s.Sources[task[len("Task ")]-'x'].LuckFrom == never
}

// checkStarts knows where each group begins. A task is trained once, so a group that was rolled back or too old
// must not have moved its start.
func (tr *training) checkStarts(rows []row) {
	for _, r := range rows {
		text := textOf(r.IDs)
		switch {
		case r.Row > 0 || tr.Own:
		case !tr.reproduces(taskName.FindString(text)):
			require.Zero(tr.t, r.Given, "wrong start of rollout %s", r.Rollout)
		case tr.Context["kind"] != "append_only": // a fold may come earlier
			require.True(tr.t, r.Given > 0 && r.Given <= firstStart, "wrong start of rollout %s: %d", r.Rollout, r.Given)
		default:
			want := ""
			for _, m := range solvedGame()[:2*firstStart] {
				want += fmt.Sprintf("%s\n%s\n", m["role"], m["content"])
			}
			_, to := r.span(0)
			require.Equal(tr.t, firstStart, r.Given, "wrong start of rollout %s", r.Rollout)
			require.True(tr.t, strings.HasSuffix(textOf(r.IDs[:to]), "Begin.\n"+want+"assistant\n"), "wrong prompt of rollout %s: %q", r.Rollout, text)
		}
	}
}

// checkState compares the starts in a state with the tasks that were trained on.
func (tr *training) checkState(state []byte, tasks []string) {
	if tr.Own {
		return
	}
	var has struct{ Starts map[string]any }
	require.NoError(tr.t, json.Unmarshal(state, &has))
	want := 0
	for _, task := range tasks {
		if tr.reproduces(task) {
			want++
		}
	}
	require.Len(tr.t, has.Starts, want, "after the tasks %q", tasks)
}
