package view

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/rollout"
)

var shownAnswer = regexp.MustCompile(`<td class="excerpt answer"><span[^>]*>([^<]*)</span>(?:<small[^>]*>([^<]*))?`)

// answersOn returns the column of answers of a run's page, with their remarks in brackets.
func answersOn(page string) (all []string) {
	for _, m := range shownAnswer.FindAllStringSubmatch(page, -1) {
		all = append(all, m[1]+"["+m[2]+"]")
	}
	return all
}

func TestTheAnswerIsThatOfTheFirstRollout(t *testing.T) {
	stop := func(node int, why rollout.StopReason) func(int, *dataset.Tree) {
		return func(_ int, tree *dataset.Tree) { tree.Nodes[node].State.Last().Transition.Stop = why }
	}
	for _, c := range []struct {
		name, want string
		edit       func(int, *dataset.Tree)
	}{
		{"answered", "It is 0.[]", nil},
		{"ended by the environment", "It is 0.[]", stop(1, rollout.StopEnvDone)},
		{"ended by a limit", "It is 0.[last reply before max_steps]", stop(1, rollout.StopMaxSteps)},
		{"a sibling is ended by a limit", "It is 0.[]", stop(2, rollout.StopMaxSteps)},
		{"after a probe", "It is 1.[]", func(_ int, tree *dataset.Tree) { tree.Nodes[1].Probe = true }},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 3, Edit: c.edit})}})
			_, page := get(t, s, "/0123/")
			require.Equal(t, []string{c.want}, answersOn(page))
		})
	}
}

func TestTheTasksStandBeforeTheTimings(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1})
	p := rundir.Progress{Elapsed: 20,
		Seconds: tally.Account{Rollouts: 1, Mean: rollout.Seconds{Reward: 9}, Slowest: rollout.Seconds{Reward: 9}}}
	require.NoError(t, viewtest.Measure(dir, p))
	_, page := get(t, serve(t, Config{Runs: []string{dir}}), "/0123/")
	above, below, found := strings.Cut(page, `<table class="rows tasks">`)
	require.True(t, found)
	for _, text := range []string{"time of a rollout", "<figcaption>Sampled tokens"} {
		require.NotContains(t, above, text)
		require.Contains(t, below, text)
	}
}

func TestReasoningHasABoxOfItsOwn(t *testing.T) {
	long := strings.Repeat("because ", 20)
	page := lastPageOf(t, viewtest.Run{Edit: func(_ int, tree *dataset.Tree) {
		tree.Nodes[2].State.Parts = []rollout.Part{
			{Name: "judge", Weight: 1, Value: new(1.0), Extra: json.RawMessage(`{"judgement":"<b>Good.","score":5}`)},
			{Name: "mine", Weight: 1, Value: new(1.0), Extra: json.RawMessage(`{"kind":"refund","why":"` + long + `"}`)},
		}
	}})
	require.Contains(t, page, `<summary>judge: judgement</summary><div tabindex="0">&lt;b&gt;Good.</div>`)
	require.Contains(t, page, `<summary>mine: why</summary><div tabindex="0">`+long+`</div>`)
	require.Contains(t, page, " score: 5</small>")
	require.Contains(t, page, " kind: refund</small>")
}

func TestRunsOfEarlierFormatsCanBeRead(t *testing.T) {
	for format := 1; format <= 5; format++ {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			s := serve(t, Config{Runs: []string{fmt.Sprintf("../../../../dataset/testdata/v%d", format)}})
			run := "/" + s.listed()[0].R + "/"
			code, page := get(t, s, run+"?sort=task")
			require.Equal(t, http.StatusOK, code)
			require.Equal(t, "x[]", answersOn(page)[0])
			// From format 3, these runs have a reply with the text "x" beside a call.
			require.Equal(t, format >= 3, slices.Contains(answersOn(page), "add 1[]"))
			code, page = get(t, s, run+"rollout/b-b")
			require.Equal(t, http.StatusOK, code)
			require.Equal(t, []string{"level=1.50"}, columnsOn(page))
			require.Contains(t, page, "does not store the whole row")
		})
	}
}
