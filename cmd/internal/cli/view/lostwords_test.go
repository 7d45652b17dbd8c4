package view

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/rollout"
)

func TestWordsOfAText(t *testing.T) {
	for text, want := range map[string]string{
		`boss=Ugo, "pet_owl".`:     "boss Ugo pet owl",
		"3.14 costs 7. A.1 2.b 5.": "3.14 costs 7 A 1 2 b 5",
		`"a\nLisbon\tb" c\\new \`:  "a Lisbon b c new",
		"Zoe\u0308 m² 在北京x":        "Zoe\u0308 m² 在 北 京 x",
	} {
		var got []string
		for start, end := range wordsIn(text) {
			got = append(got, text[start:end])
		}
		require.Equal(t, want, strings.Join(got, " "), text)
	}
}

// runWithNotes has a success and a failure, with these notes. Both read the same result before each fold.
func runWithNotes(truth, result string, success, failure []string) viewtest.Run {
	r := viewtest.ManyFolds(len(failure), func(member, i int) viewtest.Fold {
		return viewtest.Fold{Reply: "Next.", Result: result, Notes: [][]string{success, failure}[member][i-1]}
	})
	addFolds := r.Edit
	r.Edit = func(task int, tree *dataset.Tree) {
		tree.Task.Truth = json.RawMessage(truth)
		addFolds(task, tree)
	}
	return r
}

// marksIn returns the marked words of each fold of a page.
func marksIn(page string) (folds []string) {
	for _, fold := range strings.Split(page, `<div class="record"`)[1:] {
		var words []string
		for _, m := range regexp.MustCompile(`<mark class="lost"[^>]*>([^<]*)<`).FindAllStringSubmatch(fold, -1) {
			words = append(words, m[1])
		}
		folds = append(folds, strings.Join(words, " "))
	}
	return folds
}

// pagesOf returns the pages of the success and of the failure, each without the other beside it.
func pagesOf(t *testing.T, s *Server) (success, failure string) {
	t.Helper()
	rollouts := whole(t, s, 0).Parts[0].whole().Rollouts
	_, success = get(t, s, "/aaaa/rollout/"+string(rollouts[0].ID))
	_, failure = get(t, s, "/aaaa/rollout/"+string(rollouts[1].ID)+"?with=none")
	return success, failure
}

func TestAFoldMarksTheNeededWordsThatItLost(t *testing.T) {
	const result = `Parcel 4411 of "Northwind" is in Lisbon, where Mary lives.`
	for name, c := range map[string]struct {
		truth            string
		success, failure []string
		inSuccess, want  []string
	}{
		"the truth, in any case":     {`"LISBON"`, []string{"lisbon"}, []string{"Northwind"}, []string{""}, []string{"Lisbon"}},
		"values of a truth, no keys": {`{"parcel": [4411, "Lisbon"]}`, []string{"-"}, []string{"-"}, []string{"4411 Lisbon"}, []string{"4411 Lisbon"}},
		"a success's notes":          {`null`, []string{"Northwind 4411"}, []string{"4411 Parcel"}, []string{""}, []string{"Northwind"}},
		"no filler of a success":     {`null`, []string{"It is in Lisbon."}, []string{"-"}, []string{""}, []string{"Lisbon"}},
		"the task still has it":      {`"Mary"`, []string{"Mary"}, []string{"-"}, []string{""}, []string{""}},
		"only a part of a word":      {`"Lisbon"`, []string{"Lisbon"}, []string{"Lisbonne"}, []string{""}, []string{"Lisbon"}},
		"the same and the last notes": {
			`null`, []string{"Parcel", "4411", "Lisbon"}, []string{"-", "-", "-"},
			[]string{"", "", ""}, []string{"Parcel Lisbon", "4411 Lisbon", "Lisbon"},
		},
	} {
		r := runWithNotes(c.truth, result, c.success, c.failure)
		withoutTokenizer, err := New(Config{Runs: []string{made(t, r)}})
		require.NoError(t, err)
		t.Cleanup(withoutTokenizer.Close)
		for _, s := range []*Server{serve(t, Config{Runs: []string{made(t, r)}}), withoutTokenizer} {
			success, failure := pagesOf(t, s)
			require.Equal(t, c.inSuccess, marksIn(success), name)
			require.Equal(t, c.want, marksIn(failure), name)
		}
	}
}

func TestTheHeadOfAFoldNamesItsLostWords(t *testing.T) {
	r := runWithNotes(`"g"`, "a A b <c> d e f g", []string{"a b c d e f"}, []string{"-"})
	s, _, treePath := failedRollout(t, r)
	_, page := pagesOf(t, s)
	require.Contains(t, page, "perhaps lost: g, a, b, c, d and 2 more<")
	require.Contains(t, page, `&lt;<mark class="lost" title="`+inSuccess+`">c</mark>&gt;`)
	require.Contains(t, page, `title="`+inTruth+`">g<`)

	_, page = get(t, s, treePath+"?at=2")
	require.Equal(t, []string{"a A b c d e f g"}, marksIn(page))
}

func TestASuccessHasLostNoWordsOfOtherNotes(t *testing.T) {
	r := runWithNotes(`null`, "Parcel 4411 is in Lisbon.", []string{"4411"}, []string{"Lisbon"})
	addFolds := r.Edit
	r.Edit = func(task int, tree *dataset.Tree) {
		addFolds(task, tree)
		tree.Nodes[2].State.Last().Transition.Outcome = new(1.0)
	}
	s := serve(t, Config{Runs: []string{made(t, r)}})
	require.Equal(t, 2, whole(t, s, 0).facts().sum.Successes)
	first, second := pagesOf(t, s)
	require.Equal(t, []string{""}, marksIn(first))
	require.Equal(t, []string{""}, marksIn(second))
}

func TestASuccessWithFewerFoldsGivesItsLastNotes(t *testing.T) {
	needed := neededWords{truth: func() wordSet { return nil }, notes: func() [][]string { return [][]string{{"first", "last"}} }}
	require.Equal(t, inSuccess, needed.afterFold(2)("last"))
	require.Empty(t, needed.afterFold(2)("first"))
}

func TestOnlyTheNextPromptOfTheSameAgentCounts(t *testing.T) {
	row := func(agent, prompt, reply string, fold *dataset.FoldInfo) *dataset.Sample {
		s := &dataset.Sample{Agent: agent, TokenIDs: []rollout.TokenID(prompt + reply)}
		s.Info.Turns = []dataset.TurnInfo{{At: len(prompt), N: len(reply), Fold: fold}}
		s.Info.Task.Truth = json.RawMessage(`"owl cat"`)
		return s
	}
	fold := row("", "", "notes", &dataset.FoldInfo{Accepted: true})
	rows := []*dataset.Sample{fold, row("other", "owl", "", nil), row("", "owl", "", &dataset.FoldInfo{}), row("", "cat ", "owl", nil)}
	c := &talk{tok: viewtest.Letters{}}
	whyLost := c.lostIn(c.foldedRowsOf(rows), 0)
	require.Equal(t, inTruth, whyLost("owl"))
	require.Empty(t, whyLost("cat"))
	require.Empty(t, c.lostIn(c.foldedRowsOf(rows[:3]), 0)("owl"), "no turn follows")
	require.Equal(t, 1, keptFoldsIn(rows))
}

func BenchmarkThePageOfAHundredFolds(b *testing.B) {
	dir := b.TempDir()
	require.NoError(b, viewtest.ManyFolds(100, func(member, i int) viewtest.Fold {
		return viewtest.Fold{Reply: "Next.", Result: strings.Repeat(fmt.Sprint("word", i, " and text "), 200), Notes: fmt.Sprint("word", i+member)}
	}).Write(dir))
	s := serve(b, Config{Runs: []string{dir}})
	path := "/aaaa/rollout/" + string(whole(b, s, 0).Parts[0].whole().Rollouts[1].ID)
	for b.Loop() {
		get(b, s, path)
	}
}
