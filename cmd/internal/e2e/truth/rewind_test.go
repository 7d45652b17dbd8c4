package truth

import (
	"strconv"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
)

// rewindFor replaces the search of some seeds by one for which every rollout has failed.
func (s *setting) rewindFor(seed uint64) {
	if seed%7 == 3 {
		s.Search = object{"kind": "rewind", "size": 2, "branches": 2, "solved_above": 99}
	}
}

// checkRewinds compares the start of each branch with the turn that testdata/blame.py names.
func (tr *training) checkRewinds(rows []row) {
	if tr.Search["kind"] != "rewind" || tr.Own {
		return
	}
	named, turns := map[string]int{}, map[string]int{}
	for _, r := range rows {
		if _, known := named[r.Group]; !known {
			number, err := strconv.Atoi(taskName.FindString(textOf(r.IDs))[len("Task x"):])
			require.NoError(tr.t, err)
			named[r.Group] = max(number%4, r.Given)
		}
		kept := gjson.Get(r.Info, "rewound_to")
		from := int(kept.Int())
		branch := kept.Exists() && r.Reward != nil
		if branch && from != named[r.Group] {
			require.True(tr.t, tr.Terminal && from < named[r.Group], "rollout %s keeps %d turns, not %d, and only a live process allows fewer", r.Rollout, from, named[r.Group])
		}
		for _, turn := range gjson.Get(r.Info, "turns").Array() {
			if turn.Get("fold").Exists() {
				continue
			}
			if branch {
				require.Equal(tr.t, r.Given+turns[r.Rollout] >= from, r.LossMask[turn.Get("at").Int()] == 1, "turn %d of rollout %s", turns[r.Rollout], r.Rollout)
			}
			turns[r.Rollout]++
		}
	}
	if !tr.allBranch() {
		return
	}
	// A group has two roots and two branches, unless a root has ended before the turn.
	rollouts, short := map[string]int{}, map[string]bool{}
	for _, r := range rows {
		if r.Row == 0 {
			rollouts[r.Group]++
			short[r.Group] = short[r.Group] || r.Given+turns[r.Rollout] <= named[r.Group]
		}
	}
	for group, n := range rollouts {
		require.True(tr.t, n == 4 || short[group], "group %s has %d rollouts", group, n)
	}
}
