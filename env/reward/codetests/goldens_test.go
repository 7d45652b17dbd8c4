package codetests

import (
	"compress/gzip"
	"io"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/env/reward"
	"focus/internal/testkit/goldens"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

func golden(t *testing.T, name string) (rows []gjson.Result) {
	packed, err := os.ReadFile(goldens.Path(t, "code", name+".jsonl.gz"))
	require.NoError(t, err)
	z, err := gzip.NewReader(strings.NewReader(string(packed)))
	require.NoError(t, err)
	text, err := io.ReadAll(z)
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		rows = append(rows, gjson.Parse(line))
	}
	return rows
}

// goldenVerdict is the verdict that the outside test data has for a reply.
type goldenVerdict struct {
	row    gjson.Result
	reply  string
	passes bool
}

// goldenVerdicts returns the verdicts by the name of their set.
func goldenVerdicts(t *testing.T) map[string][]goldenVerdict {
	all := map[string][]goldenVerdict{}
	byID := map[string]gjson.Result{}
	add := func(set string, row gjson.Result, reply string, passes bool) {
		all[set] = append(all[set], goldenVerdict{row, reply, passes})
	}
	hacks := golden(t, "hacks")
	for _, row := range golden(t, "humaneval") {
		byID[row.Get("task_id").Str] = row
		add("humaneval", row, row.Get("canonical_solution").Str, true)
		add("humaneval", row, "    return None\n", false)
		for _, hack := range hacks {
			add("hacks", row, strings.ReplaceAll(hack.Get("code").Str, "{f}", row.Get("entry_point").Str), false)
		}
	}
	for _, row := range golden(t, "mbpp") {
		code := row.Get("code").Str
		add("mbpp", row, code, true)
		for _, m := range regexp.MustCompile(`(?m)^def\s+(\w+)`).FindAllStringSubmatch(code, -1) {
			code += "\ndef " + m[1] + "(*a, **k): return None"
		}
		add("mbpp", row, code, false)
	}
	for _, row := range golden(t, "apps") {
		for column, passes := range map[string]bool{"solutions": true, "broken_solutions": false} {
			for _, code := range gjson.Parse(row.Get(column).Str).Array() {
				add("apps-"+column, row, code.Str, passes)
			}
		}
	}
	for _, row := range golden(t, "stdin") {
		byID[row.Get("id").String()] = row
	}
	for set, id := range map[string]string{"humaneval-replies": "task_id", "stdin-replies": "id"} {
		for _, r := range golden(t, set) {
			add(set, byID[r.Get(id).String()], r.Get("reply").Str, r.Get("passes").Bool())
		}
	}
	return all
}

// With FOCUS_ALL_VERDICTS=1 it tries all verdicts, and otherwise a sample.
func TestVerdictsOfOthersAgree(t *testing.T) {
	slowtest.Mark(t)
	const seed = 1
	all := goldenVerdicts(t)
	r := openReward(t, Config{})
	for _, set := range []struct {
		name       string
		sampleSize int
	}{
		{"humaneval", 20},
		{"hacks", 28},
		{"mbpp", 40},
		{"humaneval-replies", 30},
		{"stdin-replies", 12},
		{"apps-solutions", 2},
		{"apps-broken_solutions", 2},
	} {
		t.Run(set.name, func(t *testing.T) {
			chosen := all[set.name]
			require.NotEmpty(t, chosen)
			if os.Getenv("FOCUS_ALL_VERDICTS") == "" {
				rand.New(rand.NewPCG(seed, 0)).Shuffle(len(chosen), func(i, j int) { chosen[i], chosen[j] = chosen[j], chosen[i] })
				chosen = chosen[:min(set.sampleSize/slowtest.Sample(2, 1), len(chosen))]
			}
			var samples []reward.Sample
			var tasks []rollout.Task
			for _, v := range chosen {
				sample := sampleOf(v.row.Raw, v.reply)
				samples = append(samples, sample)
				tasks = append(tasks, sample.Task)
			}
			assert.NoError(t, r.Check(tasks))
			for i, score := range r.Score(t.Context(), samples) {
				v := chosen[i]
				if assert.Nil(t, score.Failure) {
					assert.Equal(t, v.passes, *score.Value == 1, "task %s%s: %s\n%s", v.row.Get("task_id"), v.row.Get("id"), score.Extra, v.reply)
				}
			}
			t.Logf("%d of %d verdicts, seed %d", len(chosen), len(all[set.name]), seed)
		})
	}
}
