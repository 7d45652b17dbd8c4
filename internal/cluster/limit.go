package cluster

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"time"

	"focus/internal/job"
)

const (
	unlimited = 1 << 30
	// fullCache is the use of a KV cache at which the pool of a policy stops adding requests.
	fullCache = 0.9
	// growEvery leaves the workers time to use a limit and to report the load that it causes.
	growEvery = time.Second
	// forgetAfter is how long a server counts that no worker reports as up.
	forgetAfter = 5 * time.Second
)

// limit is how many requests all workers together may have open at the servers of the policy.
//
// The policy of each worker estimates what a crowded server takes from all its clients, but would send that
// much alone. The owner divides the estimate. While a server has room and requests wait, its limit doubles.
type limit struct {
	// most is policy.connections, or 0.
	most    int
	servers map[string]*serverLimit
}

type serverLimit struct {
	open          int
	changed, seen time.Time
}

func newLimit(l *job.Live) limit {
	return limit{most: l.Plan.Connections(), servers: map[string]*serverLimit{}}
}

// local matches an address that means another server on each machine.
var local = regexp.MustCompile(`(^|/|@)(127\.|localhost\b|\[::1\])`)

// observe takes in a worker's report of its servers, and returns how many are up.
func (l *limit) observe(m *member, now time.Time) (up int) {
	for _, s := range m.Progress.Servers {
		if s.State != "up" {
			continue
		}
		if up++; local.MatchString(s.URL) {
			s.URL += " " + m.Host
		}
		if l.servers[s.URL] == nil || s.Waiting > 0 {
			l.servers[s.URL] = &serverLimit{open: s.Limit, changed: now}
		}
		one := l.servers[s.URL]
		if one.seen = now; s.KVCache >= fullCache {
			one.open, one.changed = min(one.open, s.Limit), now
		}
	}
	maps.DeleteFunc(l.servers, func(_ string, s *serverLimit) bool { return now.Sub(s.seen) > forgetAfter })
	return up
}

// total returns the limit. wanted is the demand of all workers.
func (l *limit) total(wanted int, now time.Time) int {
	most, total := cmp.Or(l.most, unlimited), 0
	for _, s := range l.servers {
		total += s.open
	}
	short := total < min(wanted, most)
	for _, s := range l.servers {
		if short && now.Sub(s.changed) >= growEvery {
			total, s.open, s.changed = total+s.open, 2*s.open, now
		}
	}
	return min(cmp.Or(total, most), most)
}

// share returns the part of a worker that has just reported. It gets only what the others have given up.
func (l *limit) share(m *member, live []*member, now time.Time) int {
	wanted, taken := 0, 0
	for _, other := range live {
		if wanted += other.Wanted; other != m {
			taken += other.Allowed
		}
	}
	if m.State != stateUp {
		return 0
	}
	if l.observe(m, now) == 0 && len(m.Progress.Servers) > 0 {
		return 1 // this request waits for a server, and gives up in time
	}
	total := l.total(wanted, now)
	if total == unlimited {
		return total
	}
	share := max(0, min(fair(m, live, total, wanted), total-taken))
	if total < len(live) && m.Allowed > 0 && wanted > m.Wanted {
		share = 0 // there is not one request for each, so they take turns
	}
	m.Allowed = max(m.Allowed, share)
	return share
}

// fair gives each worker what it wants and an equal part of the rest. If there is too little, those who
// want most get the same.
func fair(m *member, live []*member, total, wanted int) int {
	if wanted <= total {
		return m.Wanted + (total-wanted)/len(live)
	}
	slices.SortFunc(live, func(a, b *member) int { return cmp.Or(a.Wanted-b.Wanted, cmp.Compare(a.Member, b.Member)) })
	for i, other := range live {
		part := min(other.Wanted, max(1, total/(len(live)-i)))
		if total -= part; other == m {
			return part
		}
	}
	return 0
}
