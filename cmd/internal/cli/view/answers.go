package view

import (
	"slices"
	"sync"

	"focus/dataset"
)

// keptSearches is how many searches keep their answers. Each takes one byte for each rollout.
const keptSearches = 8

// searches keeps the answers of the last searches, so that sorting, the other tabs and "next" read no rows again.
type searches struct {
	mu sync.Mutex
	// last has the newest search at its end.
	last []*answers
}

// answers are those of one search.
type answers struct {
	search string
	mu     sync.Mutex
	// byShard has an answer for each rollout of a shard, by the hash of that shard.
	byShard map[string][]answer
}

func (s *searches) answersTo(search string) *answers {
	s.mu.Lock()
	defer s.mu.Unlock()
	known := &answers{search: search, byShard: map[string][]answer{}}
	if at := slices.IndexFunc(s.last, func(a *answers) bool { return a.search == search }); at >= 0 {
		known = s.last[at]
		s.last = slices.Delete(s.last, at, at+1)
	}
	s.last = append(s.last, known)
	s.last = slices.Delete(s.last, 0, max(0, len(s.last)-keptSearches))
	return known
}

// of returns what is known of a rollout that has rows.
func (a *answers) of(at place) answer {
	a.mu.Lock()
	defer a.mu.Unlock()
	if all := a.byShard[shardOf(at).SHA256]; at.at < len(all) {
		return all[at.at]
	}
	return notSearched
}

func (a *answers) set(at place, to answer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	hash := shardOf(at).SHA256
	if a.byShard[hash] == nil {
		a.byShard[hash] = make([]answer, len(at.part.ids))
	}
	a.byShard[hash][at.at] = to
}

func shardOf(at place) *dataset.Shard { return at.part.head.Pair.Samples }
