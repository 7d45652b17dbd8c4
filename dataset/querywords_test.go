package dataset

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/text/figures"
	"focus/rollout"
)

func TestPhrasesOfAQuery(t *testing.T) {
	for query, want := range map[string][]string{
		`reward:0 tokens:>80 "grey"`:     {"grey"},
		`"missing )" "submit"`:           {"missing )", "submit"},
		`one reward:0 two words`:         {"one", "two words"},
		`"answer": 9`:                    {`"answer": 9`},
		`"name": "submit" reward:1`:      {`"name": "submit"`},
		`"parcel" 0`:                     {`"parcel" 0`},
		`""answer": 9"`:                  {`"answer": 9`},
		`"say ""hi"" reward:0"`:          {`say "hi" reward:0`},
		`{"a":"","b":1}`:                 {`{"a":"","b":1}`},
		`error: cannot read`:             {"error: cannot read"},
		`12:30 https://a.example std::x`: {"12:30 https://a.example std::x"},
		`5" nails`:                       {`5" nails`},
		`"" " "`:                         nil,
	} {
		q, err := ParseTrainingQuery(query, nil)
		require.NoError(t, err, query)
		require.Equal(t, want, q.Phrases, query)
	}
}

func TestAQueryRefusesWhatItCannotAnswer(t *testing.T) {
	for query, says := range map[string]string{
		`reward:0 "grey"`: "only focus view finds text", "is:lost": "only focus view finds lost facts",
		"reward: 0": "without a space", "task: calc": "without a space", "Reward:0": "before the colon",
	} {
		_, err := ParseQuery(query)
		require.ErrorContains(t, err, says, query)
	}
}

func TestAQuotedValueFindsItself(t *testing.T) {
	for _, task := range []string{"", "a b", `"`, `say "a b"`, `"a"`, `a""b`, `a\`} {
		q, err := ParseQuery("task:" + Quoted(task))
		require.NoError(t, err, task)
		p := &Part{Trees: []TreeEntry{{Task: rollout.TaskID(task)}, {Task: "a"}}}
		require.True(t, q.Match(p, &Entry{}), task)
		require.False(t, q.Match(p, &Entry{Tree: 1}), task)
	}
}

func TestANumberMatchesToItsDigits(t *testing.T) {
	for typed, c := range map[string]struct{ finds, not []float64 }{
		"0":        {[]float64{0}, []float64{1e-9}},
		"1":        {[]float64{1}, []float64{0.9999, 1.0001}},
		"0.333":    {[]float64{1.0 / 3, 0.333}, []float64{0.334, 0.3}},
		"0.3333":   {[]float64{1.0 / 3}, []float64{0.333}},
		"0.5":      {[]float64{0.5, 0.5004}, []float64{0.501, 0.46}},
		"=0.5":     {[]float64{0.5}, []float64{0.5004}},
		"0.312":    {[]float64{0.3125}, []float64{0.313}},
		"0.062":    {[]float64{0.06204}, []float64{0.0625}},
		"0.001":    {[]float64{0.001004, 0.0009996}, []float64{0.0006, 0.0014}},
		"2":        {[]float64{2.0004}, []float64{2.001}},
		"1234":     {[]float64{1234}, []float64{1234.4, 1230}},
		"-2500.5":  {[]float64{-2500.5}, []float64{2500, -2501}},
		"1.23e-05": {[]float64{1.234e-5}, []float64{1.24e-5, 0}},
		">0.333":   {[]float64{1.0 / 3}, []float64{0.333}},
	} {
		q, err := ParseTrainingQuery("reward:"+typed, nil)
		require.NoError(t, err, typed)
		for _, x := range c.finds {
			require.True(t, q.Match(&Part{}, &Entry{Scored: true, Reward: x}), "reward:%s and %v", typed, x)
		}
		for _, x := range c.not {
			require.False(t, q.Match(&Part{}, &Entry{Scored: true, Reward: x}), "reward:%s and %v", typed, x)
		}
	}
}

func TestOnlyTheViewerRounds(t *testing.T) {
	q, err := ParseQuery("reward:0.5")
	require.NoError(t, err)
	require.True(t, q.Match(&Part{}, &Entry{Scored: true, Reward: 0.5}))
	require.False(t, q.Match(&Part{}, &Entry{Scored: true, Reward: 0.5004}))
}

func TestAShownRewardFindsItsRollout(t *testing.T) {
	rewards := []float64{0, 1, 0.9996, 1.0004, math.Nextafter(1, 0), math.Nextafter(1, 2), 0.3125, 1234.0625}
	random := rand.New(rand.NewPCG(1, 2))
	for exponent := -20; exponent <= 20; exponent++ {
		for range 50 {
			power := math.Pow10(exponent)
			rewards = append(rewards, power*random.Float64(), power*(1+random.NormFloat64()/500))
		}
	}
	for _, size := range rewards {
		for _, x := range []float64{size, -size} {
			shown := figures.Reward(x)
			q, err := ParseTrainingQuery("reward:"+shown, nil)
			require.NoError(t, err)
			require.True(t, q.Match(&Part{}, &Entry{Scored: true, Reward: x}), "%v is shown as %s", x, shown)
		}
	}
}
