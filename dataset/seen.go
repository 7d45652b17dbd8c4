package dataset

import (
	"crypto/sha256"
	"errors"

	"focus/dataset/internal/hashsort"
	"focus/rollout"
)

// recentIDs is how many ids of groups, trees and rollouts Verify keeps in memory.
const recentIDs = 1 << 14

// errRepeats says that the id of a group, tree or rollout occurs twice, too far apart for the checks that look only at
// recent ids.
var errRepeats = errors.New("an id is in the run twice")

// seen has the ids of the groups, trees and rollouts that a verifier has read: the recent ones in maps, the others as
// hashes.
type seen struct {
	// groups says for each group whether all its rollouts have the same return.
	groups   map[rollout.GroupID]bool
	trees    map[rollout.TreeID]bool
	rollouts map[rollout.RolloutID]bool
	// limit is the number of recent ids at which they are moved out of the maps.
	limit int
	// aside has the hashes of the older ids, which have been moved out of the maps.
	aside hashsort.Sorter
}

func newSeen(limit int) *seen {
	return &seen{groups: map[rollout.GroupID]bool{}, trees: map[rollout.TreeID]bool{}, rollouts: map[rollout.RolloutID]bool{}, limit: limit}
}

func (s *seen) full() bool { return len(s.groups)+len(s.trees)+len(s.rollouts) >= s.limit }

// setAside adds the recent ids to the counts of a report, and moves them from the maps to the sorted hashes.
func (s *seen) setAside(r *Report) {
	for _, same := range s.groups {
		r.NoSpread += oneIf(same)
	}
	r.Groups += moveIDs(&s.aside, "group", s.groups)
	r.Trees += moveIDs(&s.aside, "tree", s.trees)
	r.Rollouts += moveIDs(&s.aside, "rollout", s.rollouts)
}

func moveIDs[ID ~string](to *hashsort.Sorter, kind string, ids map[ID]bool) int {
	defer clear(ids)
	for id := range ids {
		to.Add(sha256.Sum256([]byte(kind + string(id))))
	}
	return len(ids)
}

// distinct returns errRepeats if an id was moved out of the maps twice.
func (s *seen) distinct() error {
	var last hashsort.Hash
	var repeats error
	err := s.aside.Ascending(func(h hashsort.Hash) {
		if h == last {
			repeats = errRepeats
		}
		last = h
	})
	return errors.Join(err, repeats)
}
