package training

import (
	"maps"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/rollout"
)

func versionOf(number int) rollout.PolicyVersion { return rollout.PolicyVersion(strconv.Itoa(number)) }

func figuresOfRows(t *testing.T, s *Session, source string, numbers ...int) (texts []string) {
	t.Helper()
	for _, n := range numbers {
		b, err := s.PlayAcrossUpdates(t.Context(), source, rowsOf(n), 0)
		require.NoError(t, err)
		texts = append(texts, string(b.figures))
	}
	return texts
}

func stepsIn(t *testing.T, dir string) rundir.Training {
	t.Helper()
	recorded, err := rundir.ReadTraining(dir, rundir.Training{})
	require.NoError(t, err)
	return recorded
}

// comparableMetrics returns the metrics with a prefix, without it. It leaves out what depends on the moment of the call, and
// what only a recorded step has.
func comparableMetrics(m map[string]float64, prefix string) map[string]float64 {
	out := map[string]float64{}
	for name, value := range m {
		name, has := strings.CutPrefix(name, prefix)
		timed := name == "wait_s" || strings.HasPrefix(name, "bounded_by/")
		if has && !timed && !strings.HasSuffix(name, "dropped/stale_share") {
			out[name] = math.Round(value*1e9) / 1e9
		}
	}
	return out
}

func TestARecordedStepHasTheMetricsOfOneCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := Config{Version: "4", StepOffset: new(1)}
		rows := map[string][]int{"a": {1, 2, 3, 4, 5}, "b": {1, 6, 7}}
		whole, _ := startWith(t, config, newModel(), t.TempDir(), twoSources...)
		firstDir, laterDir := t.TempDir(), t.TempDir()
		first, end := startWith(t, config, newModel(), firstDir, twoSources...)
		want := map[string]*Batch{}
		var texts []string
		var trees []rollout.TreeID
		for source, numbers := range rows {
			b, err := whole.PlayAcrossUpdates(t.Context(), source, rowsOf(numbers...), 0)
			require.NoError(t, err)
			want[source] = b
			trees = append(trees, b.Taken...)
			texts = append(texts, figuresOfRows(t, first, source, numbers...)...)
		}
		end()
		require.Empty(t, stepsIn(t, firstDir).Steps)

		later, _ := startWith(t, config, newModel(), laterDir, twoSources...)
		require.NoError(t, later.Pause(t.Context()))
		got, err := later.RecordStep(t.Context(), Trained{Trained: texts, Version: new(4)})
		require.NoError(t, err)
		for source, b := range want {
			require.Equal(t, comparableMetrics(b.Metrics, ""), comparableMetrics(got, source+"/"), source)
			own := "sources/" + source + "/"
			require.Equal(t, comparableMetrics(b.Metrics, own), comparableMetrics(got, own), source)
		}
		require.Equal(t, 16.0, got["rollouts"])
		require.Equal(t, want["a"].Metrics["generated_tokens"]+want["b"].Metrics["generated_tokens"], got["generated_tokens"])

		steps := stepsIn(t, laterDir).Steps
		require.Len(t, steps, 1)
		require.Equal(t, 5, steps[0].Number)
		require.Equal(t, trees, steps[0].Taken)
		maps.DeleteFunc(got, func(name string, _ float64) bool { return name[1] == '/' })
		require.Equal(t, got, steps[0].Metrics)
	})
}

func TestAStepWithoutAVersionCountsTheUpdatesOfTheJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s, _ := startWith(t, Config{Version: "first"}, newModel(), dir)
		old, err := s.PlayAcrossUpdates(t.Context(), "", rowsOf(1, 2, 3), 0)
		require.NoError(t, err)
		require.NoError(t, s.UpdateWeights(t.Context(), "checkpoint", "step-10"))
		require.NoError(t, s.UpdateWeights(t.Context(), "checkpoint", "step-20"))
		texts := append(strings.Split(string(old.figures), "\n"), figuresOfRows(t, s, "", 4)...)

		got, err := s.RecordStep(t.Context(), Trained{Trained: texts[1:], Dropped: texts[:1]})
		require.NoError(t, err)
		require.Subset(t, got, map[string]float64{"groups": 3, "staleness/mean": 4.0 / 3, "staleness/max": 2, "dropped/stale": 1})
		require.Equal(t, 1, s.Totals().Steps)
		require.Equal(t, map[int]int{0: 1, 2: 2}, s.Totals().Staleness)
		recorded := stepsIn(t, dir)
		require.Len(t, recorded.Steps, 1)
		require.EqualValues(t, "step-20", recorded.Steps[0].Version)
		require.Equal(t, dataset.Use{Step: 3, Dropped: "stale"}, recorded.Uses[old.Taken[0]])
	})
}

// The figures of format 1, as checkpoints of trainers have them.
const (
	shortGroup = `{"format":1,"tree":"short","version":6,"count":{"rollouts":2,"scored":2,"reward_sum":1,"generated_tokens":40},"lengths":[10,30],"truncated":1,"hand_over":0.5}`
	olderGroup = `{"format":1,"tree":"older","version":4,"count":{"rollouts":2,"scored":2,"reward_sum":2,"generated_tokens":40},"lengths":[20,20],"zero_spread":true,"hand_over":1.5}`
	longGroup  = `{"format":1,"tree":"long","version":1,"count":{"rollouts":2,"scored":2,"reward_sum":0,"generated_tokens":120},"lengths":[50,70],"hand_over":0}`
)

func TestARecordedStepCountsStalenessAndDrops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s, _ := startWith(t, Config{Version: "7", StepOffset: new(1)}, newModel(), dir)
		step := Trained{Trained: []string{shortGroup, olderGroup, shortGroup}, Dropped: []string{longGroup}, Version: new(7)}
		got, err := s.RecordStep(t.Context(), step)
		require.NoError(t, err)
		require.Subset(t, got, map[string]float64{
			"groups": 3, "reward/mean": 4.0 / 6, "truncated": 2.0 / 6, "zero_spread": 1.0 / 3, "seconds/hand_over": 2.5 / 3,
			"staleness/mean": 5.0 / 3, "staleness/max": 3,
			"dropped/stale": 1, "dropped/stale_share": 0.25, "dropped/stale_length_ratio": 3,
		})
		want := map[rollout.TreeID]dataset.Use{"short": {Step: 8}, "older": {Step: 8}, "long": {Step: 8, Dropped: "stale"}}
		require.Equal(t, want, stepsIn(t, dir).Uses)

		for i := range minBiasGroups + 2 {
			warnings, err := s.Warnings(t.Context())
			require.NoError(t, err)
			count := 0
			for _, w := range warnings {
				if w.Code == notice.DropsFavourShort {
					count++
				}
			}
			require.Equal(t, (i+1)/minBiasGroups, count, "after %d steps", i+1)
			_, err = s.RecordStep(t.Context(), step)
			require.NoError(t, err)
		}
	})
}

func TestFilteredGroupsCountOnlyAsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s, _ := startWith(t, Config{Version: "7", StepOffset: new(1)}, newModel(), dir)
		got, err := s.RecordStep(t.Context(), Trained{Trained: []string{shortGroup}, Filtered: []string{olderGroup}, Version: new(7)})
		require.NoError(t, err)
		require.Subset(t, got, map[string]float64{
			"groups": 1, "reward/mean": 0.5, "reward/mean_with_dropped": 0.75, "dropped/zero_spread": 1, "dropped/stale": 0,
		})
		want := map[rollout.TreeID]dataset.Use{"short": {Step: 8}, "older": {Step: 8, Dropped: "zero-spread"}}
		require.Equal(t, want, stepsIn(t, dir).Uses)
	})
}

func TestBadFiguresAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s, _ := startWith(t, Config{Version: "first"}, newModel(), dir)
		for text, want := range map[string]string{
			"": "no figures", "{}": "no figures", `{"format":1,"lengths":3}`: "no figures", `{"format":2,"lengths":3}`: "have format 2",
		} {
			_, err := s.RecordStep(t.Context(), Trained{Trained: []string{shortGroup}, Dropped: []string{text}, Version: new(7)})
			require.ErrorContains(t, err, want, text)
		}
		require.Empty(t, stepsIn(t, dir).Steps)
		_, err := s.RecordStep(t.Context(), Trained{Trained: figuresOfRows(t, s, "", 1), Version: new(0)})
		require.ErrorContains(t, err, "whose name is no number")
		_, err = s.RecordStep(t.Context(), Trained{Trained: []string{shortGroup}})
		require.ErrorContains(t, err, "an earlier release")
	})
}

func TestOnlyDropsOfLongGroupsGiveAWarning(t *testing.T) {
	// warned trains for 100 steps on lengths with a long tail.
	warned := func(seed uint64, isDropped func(r *rand.Rand, length int) bool) bool {
		r := rand.New(rand.NewPCG(seed, 0))
		var bias lengthBias
		for range 100 {
			for range 16 {
				length := int(6000 * math.Exp(r.NormFloat64()))
				sums := &bias.trained
				if isDropped(r, length) {
					sums = &bias.dropped
				}
				sums.add([]int{length, length})
			}
			if bias.warning() != "" {
				return true
			}
		}
		return false
	}
	for seed := range uint64(100) {
		require.True(t, warned(seed, func(_ *rand.Rand, n int) bool { return n > 18000 }), "the longest, seed %d", seed)
		require.False(t, warned(seed, func(r *rand.Rand, _ int) bool { return r.IntN(4) == 0 }), "any, seed %d", seed)
		require.False(t, warned(seed, func(_ *rand.Rand, n int) bool { return n < 2000 }), "the shortest, seed %d", seed)
	}
	var rare lengthBias
	for i := range 1000 {
		rare.trained.add([]int{100})
		if i%100 == 0 {
			rare.dropped.add([]int{400})
		}
	}
	require.Empty(t, rare.warning(), "the trained rollouts are only 3 % shorter")
}
