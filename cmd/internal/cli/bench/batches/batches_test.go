package batches

import (
	"net"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAPeerThatDidOtherWorkIsRefused(t *testing.T) {
	with := func(peer Time) error {
		return Result{Tasks: 100, Players: []Time{{Sampled: 1000, Needed: 4000}, peer}}.sameWork()
	}
	assert.NoError(t, with(Time{Sampled: 1100, Needed: 3700}))
	assert.ErrorContains(t, with(Time{Sampled: 800, Needed: 4200}), "it sampled 800 tokens")
	assert.ErrorContains(t, with(Time{Sampled: 1000, Needed: 5000}), "had 5000 new ones")
}

func TestTheReportSaysThatTheGPUsAreSimulated(t *testing.T) {
	text := Report{Jobs: []Result{{Players: []Time{{Name: "focus", Ratio: 1.5, Seconds: 30, Computed: 50, Needed: 20, Preemptions: 7}}}}}.Text()
	assert.Regexp(t, `(?s)GPUs are simulated.*focus +1.50 +30 +2.5 +7\n`, text)
}

func TestTheReportNamesTheBestLimit(t *testing.T) {
	text := Report{Jobs: []Result{{Players: []Time{{Name: "focus"}, {Name: bestLimitName, Limit: 32, LimitsTried: []int{24, 32, 48}}}}}}.Text()
	assert.Regexp(t, `plain loop, best limit .*\nThe best limit is 32 conversations for each GPU, of \[24 32 48\]\.\n\n$`, text)
}

func TestWithoutPythonTheBatchesAreLeftOut(t *testing.T) {
	t.Setenv("FOCUS_PYTHON", "no-such-python")
	r, err := Run(t.Context(), Config{Parts: Parts()})
	assert.NoError(t, err)
	assert.Contains(t, r.Text(), "install python3")
}

func TestRoutersGetPortsThatNobodyElseIsGiven(t *testing.T) {
	var first portRange
	taken, err := first.take(1)
	require.NoError(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:"+taken[0])
	require.NoError(t, err)
	defer func() { assert.NoError(t, listener.Close()) }()

	var second portRange
	seen := map[string]bool{taken[0]: true}
	for err == nil {
		taken, err = second.take(1)
		for _, port := range taken {
			require.False(t, seen[port], port)
			seen[port] = true
			number, _ := strconv.Atoi(port)
			require.Less(t, number, 32768, "Linux gives out the ports from here on")
		}
	}
	assert.Greater(t, len(seen), 2000)
	assert.ErrorContains(t, err, "no port from 30000 to 32767 is free")
}
