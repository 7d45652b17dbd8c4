package dataset

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// routes returns rows of two experts for the ids from a position on: the id and the position.
func routes(ids []rollout.TokenID, from int) rollout.Array {
	a := rollout.Array{Name: rollout.ArrayRoutedExperts, Start: from, Type: rollout.Uint8, Shape: []int{1, 2}, Prompt: true}
	for i := from; i < len(ids)-1; i++ {
		a.Data = append(a.Data, byte(ids[i]), byte(i))
	}
	return a
}

// withArrays has two turns of a sub-agent, a fold that continues them, and a turn after the fold.
func withArrays(name string) Tree {
	var turns []*rollout.Turn
	take := func(prefix rollout.Tokens, ids ...rollout.TokenID) *rollout.Turn {
		t := sampled(prefix, ids...)
		newest := slices.Clone(turns)
		slices.Reverse(newest)
		t.Earlier, t.Sampling.ArraysFrom = rollout.Held(slices.Values(newest), prefix)
		var sets [][]rollout.TokenID
		for _, id := range ids {
			sets = append(sets, []rollout.TokenID{id, id + 1})
		}
		t.Agent, t.Arrays = "helper", rollout.Arrays{
			routes(t.Context.Slice(), t.Sampling.ArraysFrom), rollout.SetArray(rollout.ArraySamplingMask, t.PrefixLen, sets),
			rollout.FloatArray(rollout.ArrayTeacherLogprobs, t.PrefixLen, t.Logprobs), rollout.IntArray("own", t.PrefixLen, ids),
		}
		turns = append(turns, t)
		return t
	}
	first := take(rollout.NewTokens(ids(10, 5)...), ids(100, 3)...)
	second := take(after(first, 20, 21), ids(110, 2)...)
	fold(take(after(second, 30), ids(120, 2)...))
	done(take(rollout.NewTokens(10, 11, 12, 40, 41), ids(130, 2)...), 1)
	tree := chains(name, state(turns...))
	tree.GivenTurns, tree.Nodes[1].Note = 2, "the first call deletes the file"
	return tree
}

func TestArraysReachTheFiles(t *testing.T) {
	dir := t.TempDir()
	write(t, config(t, dir), withArrays("a"), simple("b"))
	proved(t, dir)
	samples, nodes := readRun(t, dir)
	require.Equal(t, "the first call deletes the file", nodes[1].Note)
	require.Nil(t, samples[3].Arrays)
	for _, s := range samples[:3] {
		require.Equal(t, "helper", s.Agent)
		require.EqualValues(t, 2, s.GivenTurns)
		sets, own := make([][]rollout.TokenID, s.Len()), make([]int32, s.Len())
		for i, id := range s.TokenIDs {
			if s.SampledMask[i] == 1 {
				sets[i], own[i] = []rollout.TokenID{id, id + 1}, id
			}
		}
		require.ElementsMatch(t, rollout.Arrays{
			routes(s.TokenIDs, 0), rollout.SetArray(rollout.ArraySamplingMask, 0, sets),
			rollout.FloatArray(rollout.ArrayTeacherLogprobs, 0, s.Logprobs), rollout.IntArray("own", 0, own),
		}, s.Arrays)
	}
}

func TestALastSegmentWithoutIDsKeepsTheArrays(t *testing.T) {
	open := sampled(rollout.NewTokens(1, 2), 3, 4)
	open.Arrays = rollout.Arrays{routes(open.Context.Slice(), 0)}
	last := done(sampled(open.Context), 1)
	last.Begun, last.Earlier = 2, open
	dir := t.TempDir()
	write(t, config(t, dir), chains("a", state(open, last)))
	proved(t, dir)
	samples, _ := readRun(t, dir)
	require.Equal(t, open.Arrays, samples[0].Arrays)
	messages, err := samples[0].Conversation()
	require.NoError(t, err)
	require.Equal(t, []int{1, 1}, samples[0].ReplyPositions(messages))
}

func TestShiftedArraysAreRefused(t *testing.T) {
	w, err := Create(config(t, t.TempDir()))
	require.NoError(t, err)
	defer func() { require.NoError(t, w.Abort()) }()
	for i, a := range build(t, withArrays("a")).Samples[0].Arrays {
		for _, by := range []int{-1, 1} {
			if rows := build(t, withArrays("a")); a.Name != "own" { // nothing is known about its values
				rows.Samples[0].Arrays[i].Start += by
				require.ErrorContains(t, w.Write(rows), a.Name, "part %d by %d", i, by)
			}
		}
	}
}

// changes calls visit once for each number, flag and text in v, while that one is changed.
func changes(v reflect.Value, path string, visit func(path string)) {
	old := reflect.New(v.Type()).Elem()
	old.Set(v)
	switch {
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				changes(v.Field(i), path+"."+v.Type().Field(i).Name, visit)
			}
		}
		return
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			changes(v.Index(i), path, visit)
		}
		return
	case v.Kind() == reflect.Pointer && !v.IsNil():
		changes(v.Elem(), path, visit)
		return
	case v.CanInt():
		v.SetInt(v.Int() ^ 1)
	case v.CanUint():
		v.SetUint(v.Uint() ^ 1)
	case v.CanFloat():
		v.SetFloat(v.Float() - 1)
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.Kind() == reflect.String:
		v.SetString(v.String() + "x")
	default:
		return
	}
	visit(path)
	v.Set(old)
}

func TestTheDigestCoversEveryValue(t *testing.T) {
	dir := t.TempDir()
	write(t, config(t, dir), withArrays("a"))
	samples, nodes := readRun(t, dir)
	s, n := samples[0], nodes[1]
	s.Messages = json.RawMessage("[]")
	s.Tools = json.RawMessage("[]")
	s.Info.Task.Truth = nil
	s.Info.Task.Meta = nil
	s.AnchorLogprobs = slices.Clone(s.Logprobs)
	s.Advantages = slices.Clone(s.Logprobs)
	s.Weights = slices.Clone(s.Logprobs)
	sum := func() string {
		d := digest{format: FormatVersion}
		defer d.rows.Close()
		d.addNode(n)
		require.NoError(t, d.addSample(s))
		out, err := d.hex()
		require.NoError(t, err)
		return out
	}
	was, unseen := sum(), []string{}
	visit := func(path string) {
		if sum() == was {
			unseen = append(unseen, path)
		}
	}
	changes(reflect.ValueOf(s).Elem(), "sample", visit)
	changes(reflect.ValueOf(n).Elem(), "node", visit)
	// The start of an array and its flag are not in the files.
	require.Equal(t, []string{"sample.Attempt", "sample.Arrays.Start", "sample.Arrays.Prompt", "node.Server", "node.Generate", "node.Apply"},
		slices.DeleteFunc(unseen, onceEach()))
}

func onceEach() func(string) bool {
	seen := map[string]bool{}
	return func(s string) bool {
		defer func() { seen[s] = true }()
		return seen[s]
	}
}
