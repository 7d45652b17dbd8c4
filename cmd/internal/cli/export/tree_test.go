package export

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/rollout"
)

// sketch builds a tree from paths such as "ab=1". Each letter is a reply, which the user answers with a dot. After = stands
// the reward, with p for a probe, or ? for a rollout without a reward. A path without = is left open.
func sketch(paths string, change func(*dataset.Sample)) tree {
	nodes := []*dataset.Node{{Parent: dataset.NoParent}}
	ids := map[string]int32{}
	var rows []*dataset.Sample
	for path := range strings.FieldsSeq(paths) {
		letters, end, ended := strings.Cut(path, "=")
		s := &dataset.Sample{RolloutID: rollout.RolloutID(letters), Kind: dataset.KindTask, IsLastRow: true, Branch: []int32{0}, TokenIDs: make([]int32, 20)}
		var messages []rollout.Message
		for i, letter := range letters {
			if ids[letters[:i+1]] == 0 {
				ids[letters[:i+1]] = int32(len(nodes))
				nodes = append(nodes, &dataset.Node{Node: int32(len(nodes)), Parent: ids[letters[:i]]})
			}
			s.Branch = append(s.Branch, ids[letters[:i+1]])
			s.Info.Turns = append(s.Info.Turns, dataset.TurnInfo{Node: s.Branch[i+1], At: 2 * i, N: 1})
			messages = append(messages, rollout.User("."), rollout.Assistant(strings.ToLower(string(letter))))
		}
		if !ended {
			nodes[len(nodes)-1].Status = dataset.StatusOpen
			continue
		}
		s.Messages, _ = json.Marshal(messages)
		if end != "?" {
			s.Reward = new(float64(end[0] - '0'))
		}
		if strings.HasSuffix(end, "p") {
			s.Kind = dataset.KindProbe
		}
		if change != nil {
			change(s)
		}
		rows = append(rows, s)
	}
	t := treeOf(nodes)
	for _, s := range rows {
		t.add(s)
	}
	t.measure()
	return t
}

func markAdaptive(s *dataset.Sample) { s.OutcomeAdaptive = true }

func TestStepsOfTheFirstPath(t *testing.T) {
	for _, c := range []struct {
		name, paths, want string
		change            func(*dataset.Sample)
	}{
		{"nothing measured", "abc=1", "[a.b.c] [true] [1] [1]", nil},
		{"children weigh the same", "ab=0 acd=1 ace=1 acf=1", "[a. b] [true false] [0.5 0] [2 1]", nil},
		{"only probes count", "ab=1 ac=0p ad=0p", "[a. b] [true true] [0 1] [2 1]", nil},
		{"only probes go on", "ac=1p ad=0p", "[a.] [true] [0.5] [2]", nil},
		{"one probe goes on", "ac=1p", "[a.] [true] [1] [1]", nil},
		{"no reward is not 0", "ab=? ac=1 ad=1", "[a. c] [true true] [1 1] [2 1]", nil},
		{"a beam has dropped a node", "abc=1 abd ae=1", "[a.b.c] [true] [1] [1]", nil},
		{"failures were branched", "ab=0 ac=1 ade=0 adf=1", "[a. b] [true false] [0.5 0] [2 1]", markAdaptive},
	} {
		all, err := (&Chosen{}).stepsOf(sketch(c.paths, c.change))
		require.NoError(t, err)
		s := all[0].steps
		assert.Equal(t, c.want, strings.ReplaceAll(fmt.Sprint(s.completions, s.labels, s.values, s.samples), "\n", ""), c.name)
	}
}

// The search tries once more after each failure. All eight ways in which its coins can fall are equally likely.
func TestASearchThatBranchesFailuresGivesUnbiasedValues(t *testing.T) {
	sum := 0.0
	for coins := range 8 {
		paths := fmt.Sprintf("ab=0 ac=%d ade=%d", coins&1, coins>>1&1)
		if strings.HasSuffix(paths, "0") {
			paths += fmt.Sprintf(" adf=%d", coins>>2)
		}
		sum += sketch(paths, markAdaptive)[1].value.reward
	}
	assert.InDelta(t, 0.5, sum/8, 1e-12)
}

func TestAPathThatIsStoppedAfterAForkIsRefused(t *testing.T) {
	stopAtX := func(s *dataset.Sample) {
		if strings.HasSuffix(string(s.RolloutID), "x") {
			s.StopReason = rollout.StopLot
		}
	}
	_, err := sketch("ab=1 acx=0", stopAtX).examples((&Chosen{}).stepsOf)
	require.ErrorIs(t, err, errStoppedAfterFork, "a would get the value 1")

	all, err := sketch("ab=1 ac=0 dx=0", stopAtX).examples((&Chosen{}).stepsOf)
	require.NoError(t, err)
	assert.Len(t, all, 2)
}

func TestAStepHasWholeCharacters(t *testing.T) {
	text := &transcript{edges: map[int32][]byte{1: []byte("5€")[:3], 2: []byte("5€!")[3:]}}
	assert.Equal(t, []any{"5", "€!"}, (&Chosen{}).label(sketch("ab=1 ac=0", nil), []int32{1, 2}, text).completions)
}

func TestWhichSiblingsArePaired(t *testing.T) {
	only := func(names string, change func(*dataset.Sample)) func(*dataset.Sample) {
		return func(s *dataset.Sample) {
			if slices.Contains(strings.Fields(names), string(s.RolloutID)) {
				change(s)
			}
		}
	}
	for _, c := range []struct {
		name, paths, want string
		change            func(*dataset.Sample)
	}{
		{"from the outside in", "a=1 b=3 c=0 d=2", ".|b>c .|d>a", nil},
		{"whole rollouts", "ab=1 cd=0 e=? f=0p", ".|a.b>c.d", nil},
		{"steps", "ab=1 ac=0 d=0", ".|a>d .a.|b>c", nil},
		{"equal values", "ab=2 ac=0 d=1", ".a.|b>c", nil},
		{"the same reply with more luck", "a=4 A=0 b=3", ".|b>a", nil},
		{"other ids in the prompt", "a=2 b=1 c=0", ".|b>c", only("a", func(s *dataset.Sample) { s.Info.Turns[0].Prefix = "x" })},
		{"another message in the prompt", "a=2 b=1 c=0", ".|b>c", only("a", func(s *dataset.Sample) { s.Messages = rowOf("ua").Messages })},
		{"truncated", "a=2 b=1 c=0", ".|b>c", only("a c", func(s *dataset.Sample) { s.Truncated = true })},
		{"crashed", "a=2 b=1 c=0", ".|b>c", only("a c", func(s *dataset.Sample) { s.StopReason = rollout.StopProgramFailed })},
		{"the good rollout is truncated", "ab=4 ac=0 d=1", "", only("ab", func(s *dataset.Sample) { s.Truncated = true })},
	} {
		all, err := (&Chosen{}).pairsOf(sketch(c.paths, c.change))
		require.NoError(t, err)
		var got []string
		for _, e := range all {
			m, at := e.messages, e.pair.rejectedAt
			got = append(got, plainText(m[:e.promptLen]...)+"|"+plainText(m[e.promptLen:at]...)+">"+plainText(m[at:]...))
		}
		assert.Equal(t, c.want, strings.ReplaceAll(strings.Join(got, " "), "\n", ""), c.name)
	}
}
