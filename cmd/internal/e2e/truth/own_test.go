package truth

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
)

const (
	// ownAbove is exceeded by about each fifth rollout, whose reward is the sum of five shares.
	ownAbove  = 3.0
	ownEpochs = 3
	// A group has ownRoots rollouts, and at most ownBranches more.
	ownRoots, ownBranches = 2, 6
)

// searchOwn lets the tasks of some seeds search for a success, and start from it in later epochs. Their game has
// no luck and no fold, so each success is reproduced.
func (s *setting) searchOwn(seed uint64) {
	s.Own = seed%11 == 5 && !s.Terminal
	if !s.Own {
		return
	}
	s.Starts = false
	s.Context = object{"kind": "append_only"}
	s.Search = object{
		"kind": "rewind", "size": ownRoots, "branches": 1, "until_solved": true, "solved_above": ownAbove,
		"budget": object{"leaves": ownRoots + ownBranches},
	}
	for i := range s.Sources {
		s.Sources[i].LuckFrom = never
	}
}

// ownTask is what a trainer has seen of a task.
type ownTask struct {
	groups int
	// successes has the replies of each rollout that has succeeded.
	successes [][]string
	// kept says that the first group had a success, and that not all its roots had one.
	kept bool
}

// ownTasks is part of a checkpoint, so it knows nothing of the steps that were rolled back.
type ownTasks map[string]ownTask

var replyInText = regexp.MustCompile(`assistant\n([a-h]+)`)

// repliesOf returns the given and the sampled replies of a row.
func repliesOf(r row) (replies []string) {
	for _, found := range replyInText.FindAllStringSubmatch(textOf(r.IDs), -1) {
		replies = append(replies, found[1])
	}
	return replies
}

// checkOwn compares the groups with what came before them, and returns what the trainer knows after them.
func (tr *training) checkOwn(rows []row, before ownTasks) ownTasks {
	if !tr.Own {
		return nil
	}
	known := ownTasks{}
	maps.Copy(known, before)
	for len(rows) > 0 {
		n := 1
		for n < len(rows) && rows[n].Group == rows[0].Group {
			n++
		}
		name := taskName.FindString(textOf(rows[0].IDs))
		known[name] = tr.checkOwnGroup(name, rows[:n], known[name])
		rows = rows[n:]
	}
	return known
}

func (tr *training) checkOwnGroup(name string, rows []row, task ownTask) ownTask {
	given := rows[0].Given
	// With staleness, a group can begin before the one before it is delivered.
	if task.groups == 1 && (tr.Staleness == 0 || tr.Batch) {
		require.Equal(tr.t, task.kept, given == firstStart, "the second group of %s has %d given turns", name, given)
	}
	task.groups++
	if given > 0 {
		require.Len(tr.t, rows, ownRoots, "a task with a success is not searched")
		for _, r := range rows {
			begins := func(success []string) bool { return slices.Equal(success[:given], repliesOf(r)[:given]) }
			require.True(tr.t, slices.ContainsFunc(task.successes, begins), "rollout %s begins with no success of %s", r.Rollout, name)
		}
		return task
	}
	found, passed := tr.checkSearch(name, rows)
	task.successes = slices.Concat(task.successes, found)
	task.kept = task.groups == 1 && len(found) > 0 && passed < ownRoots
	return task
}

// checkSearch knows where each branch begins, because testdata/blame.py always names the same turn. It returns
// the successes, and how many of them are roots.
func (tr *training) checkSearch(name string, rows []row) (successes [][]string, passed int) {
	number, err := strconv.Atoi(name[len("Task x"):])
	require.NoError(tr.t, err)
	slices.SortFunc(rows, func(a, b row) int { return int(gjson.Get(a.Info, "branch").Int() - gjson.Get(b.Info, "branch").Int()) })
	for i, r := range rows {
		if branch := i - ownRoots; branch >= 0 {
			require.Empty(tr.t, successes, "rollout %s follows a success", r.Rollout)
			want := number % 4
			if branch == 4 {
				want = max(0, want-1)
			}
			require.EqualValues(tr.t, want, gjson.Get(r.Info, "rewound_to").Int(), "branch %d of %s", branch, name)
		}
		if *r.Reward > ownAbove {
			successes = append(successes, repliesOf(r))
		}
		if i < ownRoots {
			passed = len(successes)
		}
	}
	require.True(tr.t, successes != nil || len(rows) == ownRoots+ownBranches, "the search of %s ends after %d rollouts", name, len(rows))
	return successes, passed
}

// checkOwnState compares the successes in a state with those that the trainer has seen.
func (tr *training) checkOwnState(state []byte, known ownTasks) {
	var has struct{ Successes map[string]string }
	require.NoError(tr.t, json.Unmarshal(state, &has))
	stored := map[string]bool{}
	for _, text := range has.Successes {
		name := taskName.FindString(text)
		stored[name] = true
		var replies []string
		for _, reply := range gjson.Get(text, `#(role=="assistant")#.content`).Array() {
			replies = append(replies, reply.Str)
		}
		require.Contains(tr.t, known[name].successes, replies, "the state has a success of %s that the trainer has not seen", name)
	}
	for name, task := range known {
		if task.groups == 1 {
			require.Equal(tr.t, task.kept, stored[name], "whether the state has a success of %s", name)
		}
	}
}
