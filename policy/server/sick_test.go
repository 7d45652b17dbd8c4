package server

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
)

// keepBusy starts requests of the owner and the worker for all machines. The function that it returns waits for them.
func (w *ward) keepBusy() (wait func()) {
	var requests sync.WaitGroup
	for _, p := range []*Policy{w.owner, w.worker} {
		for range 6 {
			requests.Go(func() {
				_, err := p.Generate(w.t.Context(), prompt(1, 2, 3), sampling(4))
				assert.NoError(w.t, err)
			})
			time.Sleep(time.Millisecond)
		}
	}
	return requests.Wait
}

func TestASickReplicaLeavesAndComesBack(t *testing.T) {
	for kind, illnesses := range map[string]map[string]illness{
		byFolder:  {"silent": silence, "stuck": stuckEngine, "hung load": hungLoad, "lost mount": lostMount},
		byAdapter: {"silent": silence, "hung load": hungLoad, "lost mount": lostMount},
		bySending: {"silent": silence, "stuck": stuckEngine},
	} {
		folders := checkpointsFor(t, kind)
		for name, ill := range illnesses {
			for host := range strings.FieldsSeq("a b c") {
				inWard(t, kind+", "+name+" "+host, kind, folders, func(t *testing.T, w *ward) {
					heal := w.infect(host, ill)
					began := time.Now()
					wait := w.keepBusy()
					w.update()
					wait()
					require.Less(t, time.Since(began), time.Minute, "the first update, and the requests that were open")
					w.requireQuickUpdates(without(host))
					heal()
					w.requireReturn()
					w.requireQuickUpdates("a b c")
					require.NotContains(t, w.warnings(), "has restarted or got other weights")
				})
			}
		}
	}
}

func TestAReplicaMayFallSickAtAnyRequestOfAnUpdate(t *testing.T) {
	for _, kind := range []string{byFolder, bySending} {
		folders := checkpointsFor(t, kind)
		for _, status := range []int{0, http.StatusInternalServerError} {
			for n, hit := int32(1), true; hit; n++ {
				hit = false
				inWard(t, fmt.Sprintf("%s, status %d from request %d", kind, status, n), kind, folders, func(t *testing.T, w *ward) {
					var seen atomic.Int32
					heal := w.infect("a", illness{hits: fromRequest(n, &seen), status: status})
					require.Less(t, w.update(), time.Minute)
					hit = seen.Load() >= n
					require.Less(t, w.update(), time.Minute) // the first may have ended before the fault
					w.update()
					w.requireWorking("b c")
					heal()
					time.Sleep(30 * time.Second) // a replica that has answered with errors is probed seldom
					w.requireReturn()
				})
			}
		}
	}
}

func TestTwoSickReplicasComeBackOneByOne(t *testing.T) {
	inWard(t, byFolder, byFolder, checkpointsFor(t, byFolder), func(t *testing.T, w *ward) {
		w.infect("a", hungLoad)
		heal := w.infect("b", lostMount)
		require.Less(t, w.update(), time.Minute)
		w.requireQuickUpdates("c")
		heal()
		w.with("c", (*machine).restart)
		time.Sleep(20 * time.Second)
		w.requireWorking("b c")
	})
}

func TestALateLoadNeverReplacesNewerWeights(t *testing.T) {
	inWard(t, byFolder, byFolder, checkpointsFor(t, byFolder), func(t *testing.T, w *ward) {
		var hung atomic.Bool
		heal := w.infect("a", illness{hits: func(path string) bool { return isLoad(path) && !hung.Swap(true) }})
		w.update()
		w.requireQuickUpdates("b c") // a newer load would succeed at once
		heal()
		time.Sleep(time.Millisecond)
		w.with("a", func(m *machine) { require.NotEqual(t, "first", m.weights) })
		require.NotContains(t, w.truth(w.owner), "=w2")
		w.requireReturn()
	})
}

func TestALatePauseNeverStopsAReplicaThatIsBack(t *testing.T) {
	inWard(t, byFolder, byFolder, checkpointsFor(t, byFolder), func(t *testing.T, w *ward) {
		var hung atomic.Bool
		heal := w.infect("a", illness{hits: func(path string) bool { return path == "/pause" && !hung.Swap(true) }})
		w.update()
		time.Sleep(time.Minute) // a reload would succeed at once
		heal()
		w.requireReturn()
	})
}

func TestALoadThatIsSlowEverywhereIsNoFault(t *testing.T) {
	inWard(t, byFolder, byFolder, checkpointsFor(t, byFolder), func(t *testing.T, w *ward) {
		for host, minutes := range map[string]time.Duration{"a": 12, "b": 4, "c": 6} {
			w.infect(host, illness{hits: isLoad, delay: minutes * time.Minute})
		}
		w.update()
		w.requireWorking("a b c")
		require.Empty(t, w.warnings())
	})
}

func TestAReplicaComesBackIfStepsAreShorterThanALoad(t *testing.T) {
	inWard(t, byFolder, byFolder, checkpointsFor(t, byFolder), func(t *testing.T, w *ward) {
		w.infect("a", lostMount)
		w.update()
		w.infect("a", illness{hits: isLoad, delay: 10 * time.Second})
		for range 10 {
			time.Sleep(3 * time.Second)
			w.update()
		}
		w.requireWorking("a b c")
	})
}

func TestAReplicaThatFlapsDelaysFewUpdates(t *testing.T) {
	inWard(t, byFolder, byFolder, checkpointsFor(t, byFolder), func(t *testing.T, w *ward) {
		delayed := 0
		for range 24 {
			heal := w.infect("b", illness{hits: at("/pause")})
			if w.update() > time.Second {
				delayed++
			}
			heal()
			w.requireReturn()
		}
		require.Equal(t, 4, delayed, "it sits out 0, 2, 6 and 14 updates")
	})
}

func TestAHungReloadOfARestartedReplicaDelaysNoLaterUpdate(t *testing.T) {
	inWard(t, byFolder, byFolder, checkpointsFor(t, byFolder), func(t *testing.T, w *ward) {
		heal := w.infect("a", hungLoad)
		w.with("a", (*machine).restart)
		time.Sleep(30 * time.Second)
		w.requireQuickUpdates("b c")
		heal()
		w.requireReturn()
	})
}

func TestASlowReloadOfARestartedReplicaIsNotTakenForAnotherJob(t *testing.T) {
	inWard(t, byFolder, byFolder, checkpointsFor(t, byFolder), func(t *testing.T, w *ward) {
		w.infect("a", illness{hits: isLoad, delay: 10 * time.Second})
		w.with("a", (*machine).restart)
		w.requireReturn()
		require.Empty(t, w.warnings())
	})
}

func TestWithoutItsFolderAReplicaComesBackInAnUpdate(t *testing.T) {
	inWard(t, byFolder, byFolder, checkpointsFor(t, byFolder), func(t *testing.T, w *ward) {
		heal := w.infect("a", lostMount)
		w.update()
		require.NoError(t, os.Remove(w.folders[w.step]))
		heal()
		time.Sleep(20 * time.Second)
		w.requireWorking("b c")
		w.update()
		w.requireWorking("a b c")
	})
}

func TestSickReplicasAreTriedIfNoOtherTakesAnUpdate(t *testing.T) {
	inWard(t, byFolder, byFolder, checkpointsFor(t, byFolder), func(t *testing.T, w *ward) {
		heal := w.infect("a", lostMount)
		w.update()

		w.with("b c", func(m *machine) { m.cut = true })
		_, err := w.tryUpdate()
		require.Equal(t, blame.Gone, blame.Of(err), "the healthy replicas may come back: %v", err)
		w.with("b c", func(m *machine) { m.cut = false })

		w.infect("b", lostMount)
		w.infect("c", lostMount)
		_, err = w.tryUpdate()
		require.ErrorContains(t, err, "status 500")
		require.NotEqual(t, blame.Gone, blame.Of(err), "no replica can load this checkpoint")

		heal()
		w.update()
		w.requireWorking("a")
	})
}

func TestAHealthyServerIsNotCalledRestartedInASlowUpdate(t *testing.T) {
	inWard(t, byFolder, byFolder, checkpointsFor(t, byFolder), func(t *testing.T, w *ward) {
		// Without a route for aborts, only the update can end the requests that keep its pause from being complete.
		for _, r := range w.owner.fleet.all() {
			s := *r.probeResult.Load()
			s.Abort = ""
			r.probeResult.Store(&s)
		}
		w.infect("a", stuckEngine)
		w.infect("b", illness{hits: isLoad, delay: time.Minute})
		w.infect("c", illness{hits: isLoad, delay: time.Minute})
		wait := w.keepBusy()
		w.update()
		wait()
		w.requireWorking("b c")
		require.NotRegexp(t, "server http://[bc]", w.warnings())
	})
}
