// Package concurrency decides how many rollouts play at once in a job that does not set run.concurrency.
//
// Too few rollouts leave GPUs idle. Too many cost only memory, because the pool of servers holds back the
// conversations that fit into no cache. So the limit starts high, and only the machine lowers it.
//
//  1. The limit starts with a share for each server that is up.
//  2. It grows by half while all its rollouts play and the servers keep up.
//  3. It is never more than the machine has room for, and never less than [Rule.Least].
//
// A job asks about once a second:
//
//	rule := concurrency.Rule{Least: concurrency.Default, Environment: true, GroupSize: 8}
//	limit := rule.Next(concurrency.State{Servers: servers(), InFlight: playing, Room: concurrency.Most})
//
// The package does no IO and reads no clock.
package concurrency

const (
	// Default is the usual [Rule.Least].
	Default = 256
	// Most bounds the rollouts that no key has asked for.
	Most = 16_384

	// repliesPerServer is the share of a server in a job without an environment. A long reply that begins
	// late makes the whole job longer.
	repliesPerServer = 512
	// In a job with an environment, a server's share is one conversation for each shortConversation tokens of its
	// cache, within these bounds. Most conversations get longer, so the pool has some to choose from.
	shortConversation            = 2048
	leastPerServer, maxPerServer = 64, 256
	// fullCache is the use of a KV cache at which more requests would preempt running ones.
	fullCache = 0.9
)

// Rule has the limit of one job. It is not safe for concurrent use.
type Rule struct {
	// Least is the lowest limit.
	Least int
	// Environment says that a rollout can have several turns.
	Environment bool
	// GroupSize is the number of rollouts of a task.
	GroupSize int

	// grown is the result of the last growth, or 0.
	grown int
}

// Server is the load of one server at one instant. The fields other than Up mean the same as in policy.Server.
type Server struct {
	// Up says that it takes requests.
	Up bool
	// Ranks is the number of its data-parallel ranks, or 0 if it has only one.
	Ranks int
	// CacheSize is the size of its KV cache in tokens; 0 is unknown. CacheFull says that conversations wait for it.
	CacheSize int
	CacheFull bool
	// Open is the number of requests that it has now, and Limit the number that it may have.
	Open, Limit int
	// Waiting and KVCache (from 0 to 1) are from its last report. LoadUnknown says that it makes none.
	Waiting     int
	KVCache     float64
	LoadUnknown bool
}

// State is what a job does at one instant.
type State struct {
	Servers []Server
	// InFlight counts the rollouts that play, and Asking counts the rollouts among them that wait for a reply.
	InFlight, Asking int
	// Groups is the number of groups that a trainer waits for.
	Groups int
	// Workers is the number of processes that share the servers, each with a rule of its own. 0 is like 1.
	Workers int
	// Room is how many more rollouts the machine can take, at most [Most]. It is negative if it has too many.
	Room int
}

// Next lets the limit grow, and returns it. Call it about once a second, so that the servers' load shows
// the last growth.
func (r *Rule) Next(s State) int {
	if wanted := r.Wanted(s); s.InFlight >= wanted && keepUp(s) {
		r.grown = wanted + (wanted+1)/2
	}
	return r.Limit(s)
}

// Limit returns the limit, and does not let it grow.
func (r *Rule) Limit(s State) int { return max(r.Least, min(r.Wanted(s), s.InFlight+s.Room)) }

// Wanted returns the limit on a machine that has room for any number.
func (r *Rule) Wanted(s State) int {
	shares, batch := 0, 0
	for _, server := range s.Servers {
		if !server.Up {
			continue
		}
		shares += r.share(server)
		if server.CacheSize > 0 {
			// The pool keeps this cache from overflowing, so a trainer's whole batch can begin at once.
			batch = s.Groups * r.GroupSize
		}
	}
	shares /= max(1, s.Workers)
	return max(r.Least, min(max(shares, batch, r.grown), Most))
}

// share returns the number of rollouts with which a server starts. Each data-parallel rank counts like a server.
func (r *Rule) share(s Server) int {
	ranks := max(1, s.Ranks)
	if !r.Environment && s.CacheSize > 0 {
		return ranks * repliesPerServer
	}
	return min(max(s.CacheSize/shortConversation, ranks*leastPerServer), ranks*maxPerServer)
}

// keepUp reports whether more than half of the servers that are up could take more requests.
func keepUp(s State) bool {
	var up, free, open int
	for _, server := range s.Servers {
		open += server.Open
		if !server.Up {
			continue
		}
		up++
		// A few requests always wait, because they arrived during a step of the server. A server that
		// reports no load can have any queue.
		queued := server.Waiting > server.Open/10 || server.LoadUnknown
		if !queued && !server.CacheFull && server.KVCache < fullCache && server.Open < server.Limit {
			free++
		}
	}
	// Requests can also wait for a limit on all servers together, or for the end of an update of the weights.
	unsent := s.Asking - open
	return 2*free > up && unsent <= s.InFlight/10
}
