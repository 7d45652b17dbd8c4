package tally

import (
	"cmp"
	"fmt"
	"time"

	"focus/internal/host/concurrency"
	"focus/policy"
	"focus/rollout"
)

// Moment is what a run does at one instant.
type Moment struct {
	// Full says that run.concurrency lets no more rollouts start.
	Full bool
	// Short is the resource of the machine that keeps the default of run.concurrency from growing, if any.
	Short concurrency.Resource
	// Queued says that the servers have more requests than they can run, and Held that requests
	// wait for a connection.
	Queued, Held bool
	// CacheFull says that conversations wait for free tokens in the KV caches of the servers.
	CacheFull bool
	// Paused says that rollouts wait for servers that are paused.
	Paused bool
	// Busy says that work of this process waits for a core, and Unwritten that groups wait for the writer.
	Busy, Unwritten bool
	// NeedsSplit says that rollouts wait for the Python process of their group, and that env.split_groups would let
	// them use an idle one.
	NeedsSplit bool
	// AwaitsShared says that the next group waits for what an earlier one adds to the shared numbers of the search.
	AwaitsShared bool
}

// Fixed says why the concurrency of a job does not grow. It is empty if it does.
type Fixed string

// The reasons are parts of a sentence of the summary.
const (
	FixedByKey     Fixed = "no more rollouts could start"
	FixedByService Fixed = "the default allowed no more sessions of your service"
	FixedByTimeout Fixed = "`agent.generate_timeout` kept the default from growing"
)

// Spent adds up moments, in seconds.
type Spent struct {
	total, full, queued, held, busy, unwritten, cacheFull, paused, needsSplit, awaitsShared float64
	// short has the part of full in which a resource held the limit down.
	short map[concurrency.Resource]float64
}

// Add counts a moment that stands for the time d.
func (s *Spent) Add(m Moment, d time.Duration) {
	t := d.Seconds()
	s.total += t
	if m.Paused {
		// Every queue fills during a pause, which says nothing about the size of a cache or a limit.
		s.paused += t
		return
	}
	if m.Full {
		s.full += t
	}
	if m.Full && m.Short != "" {
		if s.short == nil {
			s.short = map[concurrency.Resource]float64{}
		}
		s.short[m.Short] += t
	}
	if m.Queued {
		s.queued += t
	}
	if m.Held {
		s.held += t
	}
	if m.Busy {
		s.busy += t
	}
	if m.Unwritten {
		s.unwritten += t
	}
	if m.CacheFull {
		s.cacheFull += t
	}
	if m.NeedsSplit {
		s.needsSplit += t
	}
	if m.AwaitsShared && !m.Full {
		s.awaitsShared += t
	}
}

// Bound says what kept a run from being faster.
type Bound struct {
	// By is servers, environment, replay, methods, rewards, run.concurrency, machine, focus, disk or trainer.
	By string `json:"by"`
	// Reason says what was so for a Share of the time.
	Reason string  `json:"reason"`
	Share  float64 `json:"share"`
	Remedy
}

// String returns the bound as a sentence.
func (b Bound) String() string {
	return fmt.Sprintf("%s: %s for %.0f %% of the time; %s", b.By, b.Reason, 100*b.Share, b.Advice)
}

// Remedy is a key of the job file or a flag, and a sentence that says how to change it.
type Remedy struct {
	Key    string `json:"key"`
	Advice string `json:"advice"`
}

// Change returns the remedy whose advice has the key between two texts.
func Change(before, key, after string) Remedy { return Remedy{key, before + " `" + key + "`" + after} }

// Parts has what a bound depends on in a job.
type Parts struct {
	Servers, Environment, Replay, Methods, Rewards Remedy
	// Remote says that the policy reports on its servers, and Embedded that it computes in this process.
	Remote, Embedded bool
	// Recomputed is the result of [Recomputed].
	Recomputed float64
	Fixed      Fixed
	// SetsCache says that the job gives the size of the KV cache, which may be wrong.
	SetsCache bool
	Disk      Disk
}

// Disk says for how many of Total seconds the run was in a call of its file system.
type Disk struct{ Busy, Total float64 }

// explains reports whether the disk has taken most of a wait for the writer that lasted so many seconds.
func (d Disk) explains(seconds float64) bool { return d.Busy > 0 && d.Busy > min(seconds, d.Total)/2 }

// Recomputed returns the share of the prompt tokens that the servers computed again.
func Recomputed(servers []policy.Server) float64 {
	var again, all int64
	for _, s := range servers {
		again += s.RecomputedTokens
		all += s.PromptTokens
	}
	return float64(again) / float64(max(1, all))
}

// thrashing is the share of recomputed prompt tokens at which the prefix cache counts as the bottleneck.
const thrashing = 0.4

// offload is the largest lever where the KV caches are too small.
const offload = "offload the cache to CPU memory (vLLM `--kv-offloading-size`, SGLang `--enable-hierarchical-cache`)"

func findCacheSize() Remedy {
	return Change("leave out", "policy.cache_tokens", ", so that focus finds the size, or "+offload)
}

// HandOverBound returns the bound of a batch that has spent handOver of its waited seconds in the hand-over.
func HandOverBound(handOver, waited float64, disk Disk) Bound {
	const reason = "finished groups waited to be written"
	if disk.explains(handOver) {
		return Bound{"disk", reason, handOver / waited, fasterDisk()}
	}
	return Bound{"focus", reason, handOver / waited, writeLess()}
}

func fasterDisk() Remedy {
	return Change("put", "output.dir", " on a faster disk, such as a local one, or keep other writers away from it")
}

// writeLess is the remedy for a writer that is slow in its own work.
func writeLess() Remedy {
	return Change("the writer needs a free core: give it one, or use less", "output.compression", "")
}

func moreCores() Remedy {
	return Change("give it more cores, or more machines with", "--listen", " and `focus work`")
}

func splitGroups() Remedy {
	return Change("set", "env.split_groups", " to true if the rollouts of a task share no global variable, file or port")
}

// deciding returns the seconds that decide how long the job takes. If one rollout lasts most of that time, the job
// waits for it, however fast the others are.
func (s Spent) deciding(a Account) rollout.Seconds {
	if a.Slowest.Total() > s.total/2 {
		return a.Slowest
	}
	return a.Mean
}

// Bound returns the part that had a queue for most of the time, or else the one for which the rollouts of the account
// waited longest. A slow process makes everything else look slow, so it is asked first. The result is
// zero if nothing was played.
func (s Spent) Bound(p Parts, a Account) Bound {
	t := s.deciding(a)
	// A queue is never the cause: it forms behind the part that keeps the places.
	waited := t.Total() - t.Queue
	longest := max(t.Server, t.Environment, t.Replay, t.Methods, t.Reward, t.Focus)
	half := s.total / 2
	// The embedded policy computes in this process. If it keeps the cores busy, the bound is the model, not focus.
	modelUsesCores := p.Embedded && longest == t.Server
	switch {
	case s.unwritten > s.total/3 && p.Disk.explains(s.unwritten/s.total*min(s.total, p.Disk.Total)):
		// No rollout starts while the disk holds up the writer, and then all start at once. That fills other queues, so the
		// disk is asked first. The moments of workers add up to more than the time that has passed.
		return Bound{"disk", "groups waited to be written", s.unwritten / s.total, fasterDisk()}
	case s.busy > half && !modelUsesCores:
		return Bound{"focus", "its work waited for a core", s.busy / s.total, moreCores()}
	case s.unwritten > half:
		return Bound{"focus", "groups waited to be written", s.unwritten / s.total, writeLess()}
	case longest == 0:
		return Bound{}
	case s.paused > s.total/3:
		// A pause can empty the caches, so it comes before the prompts that were computed again.
		return Bound{"servers", "they were paused", s.paused / s.total, Change("resume them sooner, or list others in", "policy.urls", "")}
	case p.SetsCache && p.Recomputed >= thrashing && longest == t.Server:
		return Bound{"servers", "rollouts waited while prompts were computed again", t.Server / waited, findCacheSize()}
	case p.SetsCache && s.cacheFull > s.total/3:
		return Bound{"servers", "conversations waited for room in the KV cache", s.cacheFull / s.total, findCacheSize()}
	case p.Recomputed >= thrashing && longest == t.Server:
		return Bound{"servers", "rollouts waited while prompts were computed again", t.Server / waited,
			Change(offload+", switch on their prefix cache, list the replicas instead of a router in `policy.urls`, or lower", "run.concurrency", "")}
	case s.cacheFull > s.total/3:
		remedy := Remedy{p.Servers.Key, offload + ", or " + p.Servers.Advice}
		return Bound{"servers", "conversations waited for room in the KV cache", s.cacheFull / s.total, remedy}
	case s.queued > half:
		return Bound{"servers", "they were full or down", s.queued / s.total, p.Servers}
	case s.held > half:
		return Bound{"servers", "requests waited for a connection", s.held / s.total, Change("raise", "policy.connections", "")}
	case s.short[concurrency.Memory] > half:
		return s.shortOf(concurrency.Memory, "give it more memory")
	case s.short[concurrency.Processes] > half:
		return s.shortOf(concurrency.Processes, "raise `ulimit -u` or the container's limit of processes")
	case s.short[concurrency.OpenFiles] > half:
		return s.shortOf(concurrency.OpenFiles, "raise `ulimit -n`")
	case s.full > half && p.Remote && p.Fixed == FixedByService && longest == max(t.Server, t.Environment):
		// focus cannot tell whether the service is full or only slow to answer.
		return s.limited(p.Fixed, " if the service can take more sessions")
	case longest == t.Environment && s.needsSplit > s.total/3:
		// More processes would be idle too, so this remedy replaces the usual one.
		return Bound{"environment", "rollouts waited for the Python process of their group beside an idle one", s.needsSplit / s.total, splitGroups()}
	case longest == t.Environment:
		return Bound{"environment", "rollouts waited for it", longest / waited, p.Environment}
	case longest == t.Replay:
		return Bound{"replay", "environments were replayed or copied", longest / waited, p.Replay}
	case longest == t.Methods:
		return Bound{"methods", "rollouts waited for them", longest / waited, p.Methods}
	case longest == t.Focus:
		return Bound{"focus", "it rendered prompts and parsed replies", longest / waited, moreCores()}
	case longest == t.Reward:
		return Bound{"rewards", "rollouts waited for them", longest / waited, p.Rewards}
	case s.awaitsShared > half:
		// The servers have no queue, so more replicas would be idle too.
		remedy := Change("a longer job runs more groups at once; or remove `shared` from the", "search", "")
		return Bound{"methods", "groups waited for the shared numbers of earlier ones", s.awaitsShared / s.total, remedy}
	case s.full > half && p.Remote:
		return s.limited(cmp.Or(p.Fixed, FixedByKey), "")
	}
	return Bound{"servers", "rollouts waited for replies", t.Server / waited, p.Servers}
}

// limited returns the bound of a run whose servers could have taken more rollouts than its concurrency.
func (s Spent) limited(why Fixed, condition string) Bound {
	return Bound{"run.concurrency", "the servers reported no queue, and " + string(why), s.full / s.total, Change("raise", "run.concurrency", condition)}
}

// shortOf returns the bound of a run whose machine had no room for more rollouts.
func (s Spent) shortOf(r concurrency.Resource, advice string) Bound {
	remedy := Change(advice+", add machines with `focus work`, or set", "run.concurrency", " if more rollouts fit")
	return Bound{"machine", "more rollouts would have taken over half of its free " + string(r), s.short[r] / s.total, remedy}
}
