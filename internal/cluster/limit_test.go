package cluster

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/policy"
)

func crew(n int) (all []*member) {
	for i := range n {
		all = append(all, &member{status: status{Member: strconv.Itoa(i), State: stateUp, Wanted: 100}})
	}
	return all
}

func allowed(all []*member) (n int) {
	for _, m := range all {
		n += m.Allowed
	}
	return n
}

func TestSharesNeverExceedTheLimitAndNobodyStarves(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, most := range []int{1, 3, 8, 100} {
		l, all, served := limit{most: most}, crew(8), map[*member]bool{}
		for range 2000 {
			m := all[random.IntN(len(all))]
			m.Wanted = random.IntN(40)
			if m.Allowed = l.share(m, slices.Clone(all), time.Time{}); m.Allowed > 0 {
				served[m] = true
			}
			require.LessOrEqual(t, allowed(all), most)
		}
		assert.Len(t, served, len(all))
	}
}

func TestTheLimitFollowsTheLoadOfAServer(t *testing.T) {
	l, all, now := limit{servers: map[string]*serverLimit{}}, crew(4), time.Unix(0, 0)
	round := func(waiting, estimate int) int {
		now = now.Add(growEvery)
		for _, m := range slices.Concat(all, all) {
			m.Progress.Servers = []policy.Server{{URL: "gpu:8000", State: "up", Waiting: waiting, Limit: estimate}}
			m.Allowed = l.share(m, slices.Clone(all), now)
		}
		return allowed(all)
	}
	assert.Equal(t, []int{32, 64, 128, 96, 96}, []int{round(0, 32), round(0, 32), round(0, 32), round(64, 96), round(32, 96)})
}

func TestARationLetsItsShareBegin(t *testing.T) {
	var r ration
	first, cancelled, last := r.enter(), r.enter(), r.enter()
	r.resize(1)
	<-first
	r.leave(cancelled)
	require.True(t, r.short())
	r.leave(first)
	<-last
	r.resize(0)
	wanted, open := r.report()
	assert.Equal(t, []int{3, 1}, []int{wanted, open})
}
