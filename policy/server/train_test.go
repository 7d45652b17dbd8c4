package server

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// provers are the servers that can prove their weights.
var provers = []prover{
	{"a label", build{labels: true}},
	{"a label in the reply", build{labels: true, spans: true}},
	{"the time of a start", build{metrics: true}},
	{"all", build{labels: true, spans: true, metrics: true}},
}

// prover is a kind of server with a name.
type prover struct {
	name string
	build
}

func eachProver(t *testing.T, test func(*testing.T, *farm)) {
	for _, b := range provers {
		t.Run(b.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newFarm(t, b.build, "a b")) })
		})
	}
}

// truth plays requests, and returns for each "HOST:VERSION=WEIGHTS": what the reply says, and what sampled it.
func (f *farm) truth(p *Policy) string {
	var got []string
	for i := range 6 {
		ctx, cancel := context.WithTimeout(f.t.Context(), 5*time.Second)
		c, err := p.Generate(ctx, prompt(1, rollout.TokenID(i)), sampling(4))
		cancel()
		if err != nil {
			break
		}
		f.with("a", func(*machine) {
			got = append(got, fmt.Sprintf("%s:%s=%s", strings.TrimPrefix(c.Server, "http://"), c.Versions[0].Version, f.sampled[int64(i)]))
		})
	}
	slices.Sort(got)
	return strings.Join(slices.Compact(got), " ")
}

// paused calls move in a pause, and then names the weights unless version is empty.
func (f *farm) paused(p *Policy, version rollout.PolicyVersion, move func()) {
	resume, err := p.Abilities().Backend.Pause(f.t.Context())
	require.NoError(f.t, err)
	move()
	if version != "" {
		p.SetVersion(version)
	}
	resume()
}

func (f *farm) send(hosts, weights string) func() {
	return func() { f.with(hosts, func(m *machine) { m.weights = weights }) }
}

func TestARestartedReplicaWorksAgainOnlyAfterAnUpdate(t *testing.T) {
	eachProver(t, func(t *testing.T, f *farm) {
		p := f.trained("a b", "0")
		f.with("b", (*machine).restart)
		require.Equal(t, "a:0=first b:0=first", f.truth(p), "a restart keeps the first weights")
		f.paused(p, "1", f.send("a b", "one"))
		require.Equal(t, "a:1=one b:1=one", f.truth(p))
		f.with("b", (*machine).restart)
		require.Equal(t, "a:1=one", f.truth(p))
		f.paused(p, "", func() {})
		time.Sleep(time.Minute)
		require.Equal(t, "a:1=one", f.truth(p))
		f.with("b", func(*machine) { require.Equal(t, 1, strings.Count(f.notes.String(), "server http://b has restarted")) })
		f.paused(p, "1", f.send("a b", "two"))
		require.Equal(t, "a:1=two b:1=two", f.truth(p))
		f.paused(p, "3", func() { f.send("a b", "three")(); f.with("b", (*machine).restart) })
		require.Equal(t, "a:3=three", f.truth(p))
		f.paused(p, "4", func() {
			f.with("a b", func(m *machine) { m.restart(); m.weights, m.root = "four", "folder-4" })
		})
		require.Equal(t, "a:4=four b:4=four", f.truth(p), "the trainer has started them with the weights")
		require.NotContains(t, f.notes.String(), "no proof")
	})
}

func TestATrainerMayLabelItsServersItself(t *testing.T) {
	for _, b := range []build{{labels: true}, {labels: true, spans: true, metrics: true}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFarm(t, b, "a b")
			p := f.trained("a b", "0")
			send := func(hosts, weights string) func() {
				return func() { f.with(hosts, func(m *machine) { m.weights, m.label = weights, "own-"+weights }) }
			}
			f.paused(p, "1", send("a b", "one"))
			require.Equal(t, "a:1=one b:1=one", f.truth(p))
			f.paused(p, "2", send("a", "two"))
			require.Equal(t, "a:2=two", f.truth(p))
			send("a b", "three")()
			f.with("a", (*machine).restart)
			f.paused(p, "3", func() {})
			require.Equal(t, "b:3=three", f.truth(p))
			f.with("a", func(m *machine) { m.weights, m.label = "three", "3" }) // as focus weights does
			time.Sleep(time.Minute)
			require.Equal(t, "a:3=three b:3=three", f.truth(p))
		})
	}
}

func TestTwoJobsOfOneTrainerShareItsServers(t *testing.T) {
	eachProver(t, func(t *testing.T, f *farm) {
		train := f.trained("a b", "0")
		f.paused(train, "1", f.send("a b", "one"))
		val := f.policy("a b")
		_ = val.train(t.Context(), "1") // it names the weights next
		f.paused(val, "1", func() {})
		require.Equal(t, "a:1=one b:1=one", f.truth(val))
		require.Equal(t, "a:1=one b:1=one", f.truth(train))
	})
}

func TestANewTrainingDoesNotTakeTheWeightsOfAnEarlierOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFarm(t, build{labels: true}, "a b")
		f.paused(f.trained("a b", "0"), "", func() {})
		f.paused(f.trained("a b", "0"), "0", f.send("a b", "left"))
		require.ErrorContains(t, f.policy("a b").train(t.Context(), "0"), "earlier training")
		f.with("a", (*machine).restart)
		require.Equal(t, "a:0=first", f.truth(f.trained("a b", "0")))
		f.with("a b", func(m *machine) { m.label = "17" })
		require.ErrorContains(t, f.policy("a b").train(t.Context(), "0"), "earlier training")
		require.Equal(t, "a:17=first b:17=left", f.truth(f.trained("a b", "17")))
	})
}

func TestWeightsThatCameBeforeTheStartAreLostInARestart(t *testing.T) {
	eachProver(t, func(t *testing.T, f *farm) {
		f.send("a b", "saved")()
		p := f.trained("a b", "5")
		f.with("b", (*machine).restart)
		require.Equal(t, "a:5=saved", f.truth(p))
	})
}

func TestTheStartSaysThatAServerGivesNoProof(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFarm(t, build{}, "a b")
		p := f.trained("a b", "0")
		require.Equal(t, 2, strings.Count(f.notes.String(), "can give no proof of its weights"))
		f.paused(p, "1", f.send("a b", "one"))
		require.Equal(t, "a:1=one b:1=one", f.truth(p))
		f.with("b", func(m *machine) { m.cut = true })
		time.Sleep(time.Minute)
		f.with("b", func(m *machine) { m.restart(); m.cut = false })
		time.Sleep(time.Minute)
		require.Equal(t, "a:1=one", f.truth(p), "a slow restart is still noticed")
	})
}

func TestAWorkerFollowsTheProofsOfItsOwner(t *testing.T) {
	eachProver(t, func(t *testing.T, f *farm) {
		owner, worker := f.trained("a", "0"), f.policy("a.alias b")
		worker.tracker.inherit(owner.lineage())
		require.Equal(t, "a.alias:0=first b:0=first", f.truth(worker))
		f.paused(worker, "", func() {
			f.paused(owner, "1", f.send("a b", "one"))
			worker.tracker.inherit(owner.lineage())
		})
		require.Equal(t, "a.alias:1=one b:1=one", f.truth(worker))
		f.with("a", (*machine).restart)
		require.Equal(t, "b:1=one", f.truth(worker))
		late := f.policy("a b")
		late.tracker.inherit(owner.lineage())
		require.Empty(t, f.truth(late), "nobody knows that b was there at the update")
	})
}

// Machines restart between any two requests, also inside an update. All updates have one of two names.
func TestEachReplyHasTheWeightsOfTheLastUpdate(t *testing.T) {
	slowtest.Mark(t)
	folders, model := t.TempDir(), checkpointFolder(t)
	for step := range 8 {
		require.NoError(t, os.Symlink(model, filepath.Join(folders, fmt.Sprint("w", step))))
	}
	replies := 0
	for seed := range uint64(12) {
		for _, b := range provers {
			synctest.Test(t, func(t *testing.T) {
				f := newFarm(t, b.build, "a b c")
				faults := rand.New(rand.NewPCG(seed, 1))
				script := rand.New(rand.NewPCG(seed, 2))
				owner, worker := f.trained("a b c", "0"), f.policy("a b c")
				worker.tracker.inherit(owner.lineage())
				f.with("a", func(*machine) {
					f.before = func(m *machine, _ string) {
						if faults.IntN(25) == 0 {
							m.restart()
						}
					}
				})
				for step := range 8 {
					version, weights := rollout.PolicyVersion(fmt.Sprint(script.IntN(2))), fmt.Sprint("w", step)
					f.with("a b c", func(m *machine) { m.cut = script.IntN(5) == 0 })
					var err error
					f.paused(worker, "", func() {
						if b.labels && script.IntN(2) == 0 {
							err = owner.LoadWeights(t.Context(), filepath.Join(folders, weights), version)
						} else {
							f.paused(owner, version, func() {
								f.with("a b c", func(m *machine) {
									if !m.cut {
										m.weights = weights
									}
								})
							})
						}
						worker.tracker.inherit(owner.lineage())
					})
					f.with("a b c", func(m *machine) { m.cut = false })
					time.Sleep(time.Duration(script.IntN(3)) * time.Second)
					if err != nil {
						continue
					}
					for reply := range strings.FieldsSeq(f.truth(owner) + " " + f.truth(worker)) {
						require.Equal(t, fmt.Sprintf("%s=%s", version, weights), reply[2:], "seed %d with %s, step %d, host %c", seed, b.name, step, reply[0])
						replies++
					}
				}
			})
		}
	}
	require.Greater(t, replies, 150, "too few replies came to show anything")
}

// trackerOf returns an updateTracker that uses the parts of an observer.
func trackerOf(ob *observer) *updateTracker {
	return &updateTracker{fleet: ob.fleet, served: ob.served, observer: ob, prober: ob.prober, background: ob.background}
}

func TestUpdateTrackerMarksProcessesForAPause(t *testing.T) {
	onFarm(t, func(t *testing.T, machines *farm, f *fleet) {
		u := trackerOf(observerOf(t, f))
		require.NoError(t, u.train(t.Context(), "0"))

		end := u.markForPause(t.Context())
		machines.with("a b", func(m *machine) { assert.True(t, update.ParseLabel(m.label).Trained) })
		end()
		machines.with("a b", func(m *machine) { assert.False(t, update.ParseLabel(m.label).Trained, "the pause had no update") })
		require.Equal(t, "up up", statesOf(f))

		end = u.markForPause(t.Context())
		machines.with("b", (*machine).restart)
		u.setVersion("1")
		end()
		require.Equal(t, "up stale", statesOf(f))
		require.EqualValues(t, "1", f.served.version())
	})
}

func TestUpdateTrackerTakesEachFolderForNewOnlyOnce(t *testing.T) {
	onFarm(t, func(t *testing.T, machines *farm, f *fleet) {
		u := trackerOf(observerOf(t, f))
		startedWith := func(folder string) bool {
			machines.with("a", func(m *machine) { m.root = folder })
			return u.hasNewRoot(t.Context(), f.all()[0])
		}
		require.False(t, startedWith("first"), "the probe has seen this folder")
		require.True(t, startedWith("step-1"))
		require.False(t, startedWith("step-1"), "a restart with the old checkpoint is no update")
		require.True(t, startedWith("step-2"))
		require.False(t, startedWith("step-1"))
	})
}
