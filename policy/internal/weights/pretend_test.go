package weights

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/policy/internal/checkpoint"
	"focus/policy/internal/dialect"
)

// timed is a server whose work takes time, and whose logprobs follow its weight.
type timed struct {
	gpu
	// loadTime passes unless it ignores the load, and hashTime unless it gives no checksums.
	loadTime, hashTime time.Duration
	// noise is added to the logprobs of its next answer.
	noise float32
}

// forever is longer than any time limit.
const forever = 24 * time.Hour

func (s *timed) RoundTrip(r *http.Request) (*http.Response, error) {
	var wait time.Duration
	switch r.URL.Path {
	case "/collective_rpc", "/update_weights_from_disk":
		if !s.ignores {
			wait = s.loadTime
		}
	case "/weight_checker", "/weights_checker":
		if !s.noChecksums {
			wait = s.hashTime
		}
	case "/v1/completions", "/generate":
		s.logprob = s.noise - s.weight/16 // one step is too small for the limit of rounding
		s.noise = 0
		if s.paused {
			wait = forever
		}
	}
	select {
	case <-time.After(wait):
		return s.gpu.RoundTrip(r)
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

// training is three replicas under a trainer. Each step adds 1 to the weight.
type training struct {
	t       *testing.T
	u       Update
	servers []*timed
	weight  float32
	// working lists the servers that the last update has given its version.
	working []int
}

// inTrainings runs a test in virtual time for each kind of server, and for each place of the odd one in the list.
func inTrainings(t *testing.T, test func(t *testing.T, tr *training, odd *timed, others []int)) {
	for _, sglang := range []string{"", "0.5.8", "1.0.1"} { // focus takes the last one to be asleep
		for _, noChecksums := range []bool{false, true} {
			for place, others := range map[int][]int{0: {1, 2}, 2: {0, 1}} {
				t.Run(fmt.Sprintf("sglang %q, no checksums %t, place %d", sglang, noChecksums, place), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						tr := newTraining(t, gpu{sglang: sglang, noChecksums: noChecksums})
						test(t, tr, tr.servers[place], others)
					})
				})
			}
		}
	}
}

func newTraining(t *testing.T, kind gpu) *training {
	tr := &training{t: t, weight: 1, servers: []*timed{{gpu: kind}, {gpu: kind}, {gpu: kind}}}
	tr.u = updateOf(t, &tr.servers[0].gpu, &tr.servers[1].gpu, &tr.servers[2].gpu)
	for i, s := range tr.servers {
		var err error
		tr.u.Servers[i], err = dialect.NewConn(tr.u.Servers[i].Name, s)
		require.NoError(t, err)
	}
	all := tr.u.Servers
	tr.u.OnLoaded = func(labels map[string]Label) {
		for i, conn := range all {
			if _, ok := labels[conn.Name]; ok {
				tr.working = append(tr.working, i)
			}
		}
	}
	return tr
}

func (tr *training) loadsTake(d time.Duration) {
	for _, s := range tr.servers {
		s.loadTime = d
	}
}

// step makes an update, and returns its duration. It fails unless exactly these servers get the version, and have its
// weights.
func (tr *training) step(want ...int) time.Duration {
	tr.t.Helper()
	tr.weight++
	tr.working = nil
	var err error
	tr.u.Checkpoint, err = checkpoint.Open(plain(tr.t, tr.weight))
	require.NoError(tr.t, err)
	began := time.Now()
	err = tr.u.Run(tr.t.Context())
	require.Subset(tr.t, tr.working, want, "%v", err)
	if tr.u.Text != nil { // without a check, nothing exposes a replica that pretends
		require.Equal(tr.t, want, tr.working, "%v", err)
	}
	for _, i := range want {
		require.Equal(tr.t, tr.weight, tr.servers[i].weight)
		require.False(tr.t, tr.servers[i].paused)
	}
	return time.Since(began)
}

func TestAReplicaThatPretendsAndGivesNoChecksumsSetsNoPace(t *testing.T) {
	for name, before := range map[string]func(*training, *timed){
		"the first load is slow":   func(*training, *timed) {},
		"it takes 20 minutes":      func(tr *training, _ *timed) { tr.loadsTake(20 * time.Minute) },
		"the weights are trusted":  func(tr *training, _ *timed) { tr.u.Text = nil },
		"trusted loads got slower": func(tr *training, _ *timed) { tr.u.Text = nil; tr.afterQuickLoads() },
		"loads got slower":         func(tr *training, _ *timed) { tr.afterQuickLoads() },
		"the checksums are slow": func(tr *training, _ *timed) {
			for _, s := range tr.servers {
				s.hashTime = 2 * time.Minute
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inTrainings(t, func(t *testing.T, tr *training, odd *timed, others []int) {
				odd.noChecksums = true
				tr.loadsTake(5 * time.Minute)
				tr.u.Begin(t.Context())
				before(tr, odd)
				odd.ignores = true
				tr.step(others...)
				require.Equal(t, tr.u.Text != nil, odd.paused)
			})
		})
	}
}

func TestRoundingInABusyServerIsNoSignOfALoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := newTraining(t, gpu{noChecksums: true})
		tr.loadsTake(5 * time.Minute)
		tr.u.Begin(t.Context())
		tr.servers[0].ignores = true
		tr.servers[0].noise = 0.01
		tr.step(1, 2)
	})
}

func TestOneSlowLoadDoesNotPutTheNextQuickOnesInDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := newTraining(t, gpu{noChecksums: true})
		tr.servers[0].loadTime = 10 * time.Second
		tr.step(0, 1, 2)
		tr.servers[0].loadTime = forever
		require.Equal(t, Patience(10*time.Second), tr.step(1, 2))
	})
}

// afterQuickLoads makes so many quick updates that the training asks for no more checksums.
func (tr *training) afterQuickLoads() {
	slow := tr.servers[0].loadTime
	tr.loadsTake(2 * time.Second)
	tr.step(0, 1, 2)
	tr.step(0, 1, 2)
	tr.loadsTake(slow)
}

func TestAHungLoadDelaysOnlyItsOwnUpdate(t *testing.T) {
	for _, earlier := range []int{0, 2} {
		inTrainings(t, func(t *testing.T, tr *training, odd *timed, others []int) {
			tr.loadsTake(time.Minute)
			tr.u.Begin(t.Context())
			for range earlier {
				tr.step(0, 1, 2)
			}
			odd.loadTime = forever
			require.Equal(t, Patience(time.Minute), tr.step(others...))
			place := slices.Index(tr.servers, odd)
			tr.u.Servers = slices.Concat(tr.u.Servers[:place], tr.u.Servers[place+1:]) // as the policy does
			require.Equal(t, time.Minute, tr.step(others...))
		})
	}
}

func TestAHungLoadIsGivenUpOnSoonIfTheStepChangesNothing(t *testing.T) {
	for earlier := range 2 {
		synctest.Test(t, func(t *testing.T) {
			tr := newTraining(t, gpu{noChecksums: true})
			tr.u.Model = plain(t, 1)
			tr.u.Begin(t.Context())
			for range earlier {
				tr.step(0, 1, 2)
			}
			tr.servers[0].loadTime = forever
			tr.weight--
			require.Equal(t, Patience(0), tr.step(1, 2))
		})
	}
}

func TestAHungLoadLeavesSlowOnesTheTimeToResume(t *testing.T) {
	inTrainings(t, func(t *testing.T, tr *training, odd *timed, others []int) {
		tr.loadsTake(12 * time.Minute)
		tr.u.Begin(t.Context())
		odd.loadTime = forever
		tr.step(others...)
	})
}

func TestAReplicaThatHasPretendedComesBackOnlyWithTheWeights(t *testing.T) {
	inTrainings(t, func(t *testing.T, tr *training, odd *timed, others []int) {
		odd.noChecksums = true
		odd.ignores = true
		tr.u.Begin(t.Context())
		tr.step(others...)
		u := tr.u
		u.Servers = u.Servers[slices.Index(tr.servers, odd):][:1]
		for range 2 {
			reload := u.Again()
			require.ErrorContains(t, reload.Run(t.Context()), "its logprobs differ")
			reload.Record()
		}
		odd.ignores = false
		require.NoError(t, u.Again().Run(t.Context()))
		require.Equal(t, tr.weight, odd.weight)
	})
}

func TestAReplicaThatBeginsToPretendAtItsRestartStaysOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := newTraining(t, gpu{noChecksums: true})
		tr.u.Begin(t.Context())
		tr.step(0, 1, 2)
		odd := tr.servers[0]
		odd.weight = 1
		odd.label = ""
		odd.ignores = true
		u := tr.u
		u.Servers = u.Servers[:1]
		for range 3 {
			reload := u.Again()
			require.ErrorContains(t, reload.Run(t.Context()), "its logprobs differ")
			reload.Record()
		}
	})
}

// The checksums of split tensors prove nothing by themselves, and a step without a gradient does not change them.
func TestAHungLoadBesideUnchangedChecksums(t *testing.T) {
	hungStep := func(t *testing.T, model string, hashTime time.Duration) time.Duration {
		tr := newTraining(t, gpu{split: 2})
		tr.u.Model = model
		for _, s := range tr.servers {
			s.hashTime = hashTime
		}
		tr.u.Begin(t.Context())
		tr.servers[0].loadTime = forever
		tr.weight--
		return tr.step(1, 2)
	}
	t.Run("the files show that nothing has changed", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { require.Equal(t, Patience(0), hungStep(t, plain(t, 1), 0)) })
	})
	t.Run("slow checksums leave the time to resume", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { require.Less(t, hungStep(t, "", 110*time.Second), timeLimit) })
	})
}

// A suspended machine, or a busy file system, makes one load slow on all replicas.
func TestOneUpdateThatIsSlowEverywhereDoesNotPutTheNextInDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := newTraining(t, gpu{noChecksums: true})
		tr.step(0, 1, 2)
		tr.loadsTake(10 * time.Second)
		tr.step(0, 1, 2)
		tr.loadsTake(0)
		tr.servers[0].loadTime = forever
		require.Equal(t, Patience(10*time.Second), tr.step(1, 2))
	})
}
