package engine

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/convert"
	"focus/rollout"
	"focus/search/credit"
)

// filtered returns the value that the filter compares for a rollout with these rewards and a fold penalty.
func filtered(t *testing.T, f *dropFilter, source string, parts ...rollout.Part) (float64, error) {
	t.Helper()
	s := logOf(sent(3, func(t *rollout.Turn) { t.Penalty = -0.1 }), sent(3, answers(7)))
	s.Parts = parts
	tree := chainsOf(t, s)
	tree.Task.Source = source
	var numbers credit.Tree
	keep := func(_ string, given credit.Tree) (*credit.Credit, error) {
		numbers = given
		return credit.Estimator{Method: credit.Chain{Base: credit.BaseGRPO}, Options: credit.DefaultOptions()}.Estimate(given)
	}
	_, err := convert.Converter{Estimate: keep, Judged: parts != nil}.Convert(tree)
	require.NoError(t, err)
	if err := f.fill(tree, numbers); err != nil {
		return 0, err
	}
	return *numbers.Nodes[1].Filter, nil
}

func scored(name string, value float64, extra string) rollout.Part {
	return rollout.Part{Name: name, Weight: 2, Value: &value, Extra: json.RawMessage(extra)}
}

func TestTheValueThatDecidesIsNamed(t *testing.T) {
	math, length := scored("math", 3, `{"acc":true,"pred":"4"}`), scored("length", 5, "")
	for _, tc := range []struct {
		by    string
		parts []rollout.Part
		want  float64
		err   string
	}{
		{want: 7},
		{parts: []rollout.Part{math, length}, want: 16},
		{by: "math", parts: []rollout.Part{math, length}, want: 3},
		{by: "acc", parts: []rollout.Part{math, length}, want: 1},
		{by: "score", parts: []rollout.Part{math}, want: 3},
		{by: "acc", parts: []rollout.Part{length}, want: 5},
		{by: "other.acc", parts: []rollout.Part{math, scored("other", 0, `{"acc":0.25}`)}, want: 0.25},
		{by: "acc", parts: []rollout.Part{math, scored("other", 0, `{"acc":0.25}`)}, err: "NAME.acc"},
		{by: "acc", parts: []rollout.Part{length, scored("other", 0, "")}, err: "one of length, other, return"},
		{by: "pred", parts: []rollout.Part{math}, err: "one of acc, math, math.acc, score, return"},
	} {
		got, err := filtered(t, newFilter(tc.by, map[string]*Source{"": {}}), "", tc.parts...)
		if tc.err != "" {
			require.ErrorContains(t, err, tc.err)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, tc.want, got, "%+v", tc)
	}
}

func TestASourceWithoutTheNamedValueCountsWithItsReward(t *testing.T) {
	sources := map[string]*Source{"a": {}, "b": {}}
	f := newFilter("right", sources)
	for _, step := range []struct {
		source string
		parts  []rollout.Part
		want   float64
	}{{"a", nil, 7}, {"b", []rollout.Part{scored("r", 3, `{"right":0}`)}, 0}, {"b", []rollout.Part{scored("r", 3, "")}, 6}} {
		got, err := filtered(t, f, step.source, step.parts...)
		require.NoError(t, err)
		require.Equal(t, step.want, got)
	}
	f = newFilter("typo", sources)
	_, err := filtered(t, f, "a")
	require.NoError(t, err)
	_, err = filtered(t, f, "b")
	require.ErrorContains(t, err, `"typo"`)
}
