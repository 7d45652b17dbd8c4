package truth

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	// quickSeeds are played without FOCUS_SEEDS. Seed 3 rewinds, and its tasks bring a solved conversation.
	quickSeeds = "3"
	// lastSeed is the last one of `.ci/run all`.
	lastSeed = 200
)

// faultSeeds have found a real fault. With 25, a replica restarts in the middle of its probe.
// With 43, a fold removes given turns from the prompt.
var faultSeeds = []uint64{25, 43}

// parseSeeds reads FOCUS_SEEDS: one seed, a range such as 1-200, or the word covering.
func parseSeeds(t *testing.T, text string) (seeds []uint64) {
	if text == "covering" {
		return coveringSeeds()
	}
	from, to, _ := strings.Cut(text, "-")
	first, err := strconv.ParseUint(from, 10, 64)
	require.NoError(t, err, "FOCUS_SEEDS")
	last, err := strconv.ParseUint(cmp.Or(to, from), 10, 64)
	require.NoError(t, err, "FOCUS_SEEDS")
	require.LessOrEqual(t, first, last, "FOCUS_SEEDS")
	for seed := first; seed <= last; seed++ {
		seeds = append(seeds, seed)
	}
	return seeds
}

// settingOf returns the setting of a seed, and the generator that goes on to draw its faults.
func settingOf(seed uint64) (setting, *rand.Rand) {
	rng := rand.New(rand.NewPCG(seed, 0))
	s := chooseSetting(rng)
	s.rewindFor(seed)
	s.Terminal = inTerminal(seed)
	s.Host = hostOf(seed)
	if s.Host.Lacks != "" {
		s.Workers = min(s.Workers, 1) // two would each take the other for a program that never leaves room
	}
	s.bringConversations(seed)
	s.searchOwn(seed)
	return s, rng
}

// coveringSeeds returns few seeds that together have each trait of the seeds up to lastSeed. They are
// computed, so that a new kind of setting is played by the default run of CI too.
func coveringSeeds() []uint64 {
	missing := map[uint64][]string{}
	for seed := uint64(1); seed <= lastSeed; seed++ {
		s, _ := settingOf(seed)
		missing[seed] = s.traits()
	}
	var chosen []uint64
	choose := func(seed uint64) {
		chosen = append(chosen, seed)
		covered := slices.Clone(missing[seed])
		for other, traits := range missing {
			missing[other] = slices.DeleteFunc(traits, func(trait string) bool { return slices.Contains(covered, trait) })
		}
	}
	for _, seed := range faultSeeds {
		choose(seed)
	}
	for {
		best := uint64(1)
		for seed := uint64(2); seed <= lastSeed; seed++ {
			if len(missing[seed]) > len(missing[best]) {
				best = seed
			}
		}
		if len(missing[best]) == 0 {
			return chosen
		}
		choose(best)
	}
}

// traits pairs each choice of a setting with the way that the job runs: under a trainer or alone, with workers
// or without. These ways have different code for the same choice, such as a tree that is resumed or drawn again.
func (s setting) traits() (traits []string) {
	choices := []string{
		fmt.Sprint("search ", s.Search["kind"]),
		fmt.Sprint("context ", s.Context["kind"]),
		fmt.Sprint("sources ", len(s.Sources)),
		fmt.Sprint("staleness ", s.Staleness),
		fmt.Sprint("replicas ", s.Replicas),
		fmt.Sprint("workers ", s.Workers),
		fmt.Sprint("step ", s.Step),
		fmt.Sprint("terminal ", s.Terminal),
		fmt.Sprint("starts ", s.Starts),
		fmt.Sprint("own ", s.Own),
	}
	for _, g := range s.Sources {
		choices = append(choices, fmt.Sprint("game ", g.File, g.FileFrom == never, g.LuckFrom == never))
	}
	for _, choice := range choices {
		traits = append(traits, fmt.Sprint(choice, ", batch ", s.Batch, ", cluster ", s.Workers > 0))
	}
	return traits
}

func TestCoveringSeedsAreFewAndHaveEachTrait(t *testing.T) {
	seeds := coveringSeeds()
	t.Log(seeds)
	require.Less(t, len(seeds), lastSeed/4)
	require.Subset(t, seeds, faultSeeds)
	var covered []string
	for _, seed := range seeds {
		s, _ := settingOf(seed)
		covered = append(covered, s.traits()...)
	}
	for seed := uint64(1); seed <= lastSeed; seed++ {
		s, _ := settingOf(seed)
		for _, trait := range s.traits() {
			require.True(t, slices.Contains(covered, trait), "only seed %d has: %s", seed, trait)
		}
	}
}
