package starts

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/rollout"
)

var ownRule = Config{Own: true}

// walk returns the last row of a rollout with a reply for each letter.
func walk(replies string, reward float64, given int) *dataset.Sample {
	messages := []map[string]string{{"role": "user", "content": "Go."}}
	for reply := range strings.SplitSeq(replies, "") {
		messages = append(messages, map[string]string{"role": "assistant", "content": reply}, map[string]string{"role": "user", "content": "on"})
	}
	text, _ := json.Marshal(messages)
	return &dataset.Sample{Kind: dataset.KindTask, IsLastRow: true, Messages: text, Reward: &reward, GivenTurns: int32(given)}
}

func branch(replies string, reward float64) *dataset.Sample {
	s := walk(replies, reward, 0)
	s.Info.RewoundTo = new(1)
	return s
}

func groupOf(rows ...*dataset.Sample) (r Result) {
	for _, s := range rows {
		r = r.With(s, ownRule)
	}
	return r.Complete(ownRule)
}

// begin returns a visit, and the replies that it gives.
func begin(k Known) (v Visit, given string) {
	task := rollout.Task{ID: "t", Messages: []rollout.Message{rollout.User("Go.")}}
	v = k.Begin(&task, ownRule)
	if task.Solved == nil {
		return v, ""
	}
	for _, m := range task.Solved.Messages {
		if m.Role == rollout.RoleAssistant && len(given) < task.Solved.Turns {
			given += m.Content
		}
	}
	return v, given
}

func TestATaskStartsFromItsOwnSuccess(t *testing.T) {
	fails := walk("xxx", 0, 0)
	folded := branch("abc", 1)
	folded.Spans = []dataset.Span{{ContextVersion: 1}}
	found := groupOf(fails, branch("abc", 1))
	for _, c := range []struct {
		name   string
		groups []Result
		// want has the given replies after each group.
		want []string
		kept bool
	}{
		{"no success", []Result{groupOf(fails, branch("abc", 0.5))}, []string{""}, false},
		{"a branch", []Result{found}, []string{"ab"}, true},
		{"the best of the group", []Result{groupOf(fails, walk("def", 0.75, 0), walk("ghi", 1, 0), walk("abc", 0.75, 0), fails)}, []string{"gh"}, true},
		{"an easy task", []Result{groupOf(walk("abc", 1, 0), walk("abc", 1, 0), fails)}, []string{""}, false},
		{"one reply", []Result{groupOf(fails, branch("a", 1))}, []string{""}, false},
		{"a fold without a stored episode", []Result{groupOf(fails, folded)}, []string{""}, false},
		{"the first stands", []Result{found, groupOf(walk("abz", 1, 2))}, []string{"ab", ""}, true},
		{"no reward", []Result{found, {}}, []string{"ab", "ab"}, true},
		{"the root passes", []Result{found, groupOf(walk("abz", 1, 2)), groupOf(walk("def", 1, 0))}, []string{"ab", "", ""}, false},
		{"the root is too hard", []Result{found, groupOf(walk("abz", 1, 2)), groupOf(fails, branch("def", 1))}, []string{"ab", "", "a"}, true},
		{"not reproduced", []Result{found, groupOf(fails)}, []string{"ab", ""}, false},
		{"not reproduced, and another", []Result{found, groupOf(fails, branch("def", 1))}, []string{"ab", "de"}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			k := Known{}.Clone()
			for i, r := range c.groups {
				v, _ := begin(k)
				moved := v.Learn(r)
				_, given := begin(k)
				require.Equal(t, c.want[i], given, "after group %d", i)
				require.Equal(t, r.Rewards != nil && len(given) != r.Given, moved, "group %d", i)
			}
			require.Equal(t, c.kept, len(k.Successes) == 1)
			require.True(t, c.kept || len(k.Starts) == 0, "the start goes with its success")
			require.NoError(t, k.Check())
		})
	}
}

func TestOfTwoGroupsThatPlayAtOnceTheFirstSuccessStands(t *testing.T) {
	k := Known{}.Clone()
	first, _ := begin(k)
	second, _ := begin(k)
	first.Learn(groupOf(walk("xxx", 0, 0), branch("abc", 1)))
	second.Learn(groupOf(walk("xxx", 0, 0), branch("def", 1)))
	_, given := begin(k)
	require.Equal(t, "ab", given)
}

func TestAConversationOfTheTaskGoesBeforeItsOwnSuccess(t *testing.T) {
	k := Known{Successes: map[string]string{"t": string(walk("xyz", 1, 0).Messages)}}.Clone()
	task := taskOf(4)
	brought := slices.Clone(task.Solved.Messages)
	k.Begin(&task, ownRule)
	require.Equal(t, brought, task.Solved.Messages)

	for _, c := range []Config{{Own: true, Root: true}, {Column: "demo"}} {
		task = rollout.Task{ID: "t"}
		k.Begin(&task, c)
		require.Nil(t, task.Solved, "%+v", c)
	}
}

func TestTheExamplesOfAPromptAreNoRepliesOfASuccess(t *testing.T) {
	k := Known{}.Clone()
	task := rollout.Task{ID: "t", Messages: []rollout.Message{rollout.User("Go."), rollout.Assistant("a"), rollout.User("on")}}
	require.False(t, k.Begin(&task, ownRule).Learn(groupOf(walk("ax", 0, 0), branch("ab", 1))))
}

func TestAStateWithABadSuccessIsRefused(t *testing.T) {
	require.ErrorContains(t, Known{Successes: map[string]string{"t": "{"}}.Check(), `the success of "t"`)
}

func TestASuccessNeedsNoBytesOfItsPictures(t *testing.T) {
	picture := `{"sha256": "` + strings.Repeat("a", 64) + `", "width": 8, "height": 8, "at": 0}`
	solved := SolvedOf([]byte(`[{"role": "user", "content": "Go.", "pictures": [` + picture + `]}, {"role": "assistant", "content": "a"}]`))
	require.Equal(t, []rollout.Message{rollout.User("Go."), rollout.Assistant("a")}, solved.Messages)
}
