package wholejobs

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/cmd/internal/cli/bench"
)

func TestAPeerThatDidOtherWorkIsRefused(t *testing.T) {
	ours := run{Tasks: 100, Rollouts: 800, Turns: 24000, Generated: 3600000, Prompt: 240e6, Stored: 15e6}
	peer := run{Tasks: 10, Rollouts: 80, Turns: 2400, Generated: 365000, Prompt: 24.3e6, Stored: 1.51e6, sampled: 365000}
	assert.NoError(t, sameWork(peer, ours))
	for _, c := range []struct {
		name   string
		change func(*run)
		want   string
	}{
		{"a token is lost", func(r *run) { r.Generated-- }, "kept 364999 of the 365000"},
		{"a rollout is missing", func(r *run) { r.Rollouts-- }, "7.9 rollouts a task"},
		{"a turn is missing", func(r *run) { r.Turns-- }, "turns a rollout"},
		{"short replies", func(r *run) { r.Generated, r.sampled = 300000, 300000 }, "125.0 tokens a reply"},
		{"short prompts", func(r *run) { r.Prompt /= 2 }, "tokens a prompt"},
		{"rows without prompts", func(r *run) { r.Stored = r.Generated }, "beside the replies"},
	} {
		t.Run(c.name, func(t *testing.T) {
			other := peer
			c.change(&other)
			assert.ErrorContains(t, sameWork(other, ours), c.want)
		})
	}
}

func TestRatiosCompareRunsOfOneRepeat(t *testing.T) {
	played := func(inFlight, peak int64, seconds ...float64) *player {
		p := &player{}
		for _, cpu := range seconds {
			work := Work{Rollouts: 10, Turns: 40, Generated: 1000, Stored: 4000, InFlight: inFlight}
			p.runs = append(p.runs, run{Work: work, CPU: cpu, Peak: peak, rowBytes: 80000})
		}
		return p
	}
	r := resultOf(inFlight, []*player{played(2000, 154e6, 1, 4, 2), played(200, 100e6, 2, 2, 1)})
	assert.Equal(t, bench.Spread{Min: 0.5, Median: 0.5, Max: 2}, r.Players[1].Focus.TokenRate)
	text := Report{Jobs: []Result{r}}.Text()
	assert.Regexp(t, `500 \(250 … 1000\) +20 \(10 … 40\) +154 +20.0\n`, text)
	assert.Contains(t, text, "at 2000 in flight over that at 200: 2.00\n")
	assert.Contains(t, text, "beside its tokens: 28.0\n")
}

func TestAPictureCostsWhatTheJobTakesMore(t *testing.T) {
	played := func(name string, pictures int64, cpu float64) *player {
		return &player{name: name, runs: []run{{Pictures: pictures, PictureBytes: 9000 * pictures, CPU: cpu}}}
	}
	r := resultOf(screens, []*player{played(focus, 200, 5), played("a tenth", 20, 2), played(textOnly, 0, 1)})
	assert.Contains(t, Report{Jobs: []Result{r}}.Text(), "CPU ms for each of 200 pictures of 9 KB: 20.0\n")
}

func TestWithoutPythonTheJobsAreLeftOut(t *testing.T) {
	t.Setenv("FOCUS_PYTHON", "no-such-python")
	r, err := Run(t.Context(), Config{Parts: Jobs()})
	assert.NoError(t, err)
	assert.Contains(t, r.Text(), "install python3")
}
