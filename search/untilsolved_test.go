package search

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

const walkTurns = 20

// rewinding is what a search has done.
type rewinding struct {
	// began has the turn at which each branch began, and after the name of the rollout that it went on from.
	began []int
	after []string
	// asked counts the rollouts that a judge would read.
	asked int
}

// rewound plays rollouts of walkTurns turns. named has the mistake
// of each rollout by its ticket; after that the last one repeats. solves and unnamed are no turns.
func rewound(t *testing.T, s Strategy, named ...int) (got rewinding) {
	t.Helper()
	cost := Cost{Leaves: 1, Turns: walkTurns}
	of := func(x Expansion) int { return named[min(x.Ticket, len(named)-1)] }
	out, err := New(NewTree("tree", rollout.Task{ID: "t"}), s, Config{Bound: func(*Node, Pick) Cost { return cost }})
	require.NoError(t, err)
	left := map[NodeID]bool{}
	for !out.Done() {
		if x, ok := out.Next(); ok {
			from := out.Tree().Node(x.From)
			require.False(t, left[x.From], "node %d was said to be left behind", x.From)
			if x.Apart {
				got.began = append(got.began, from.State.Replies())
				got.after = append(got.after, from.State.Branch)
			}
			result := follow(from, x, func(x Expansion, depth int) step {
				switch {
				case of(x) == breaks:
					return step{down: true}
				case depth < walkTurns-1:
					return goesOn()
				case of(x) == solves:
					return ends(1)
				}
				return ends(0)
			})
			result.Cost = cost
			require.NoError(t, out.Apply(result))
			continue
		}
		failed, most := out.Failed()
		require.NotEmpty(t, failed, "the search waits for nothing")
		require.Len(t, failed, most)
		got.asked += most
		for _, n := range out.LeftBehind() {
			left[n.ID] = true
		}
		var mistakes []Mistake
		for _, n := range failed {
			if turn := of(n.Expansion); turn != unnamed {
				mistakes = append(mistakes, Mistake{End: n.ID, Turn: turn})
			}
		}
		out.Rewind(mistakes)
	}
	return got
}

const (
	solves = -1 - iota
	unnamed
	breaks
)

func untilSolved(size, branches, leaves int) Strategy {
	s := Rewind{Size: size, When: allFail, Rewinds: 1, Branches: branches, UntilSolved: true}.Strategy()
	s.Budget.Leaves = leaves
	return s
}

func TestRewindsRepeat(t *testing.T) {
	for _, c := range []struct {
		name                   string
		size, branches, leaves int
		named, began           []int
		asked                  int
	}{
		{"one mistake after the other", 1, 1, 0, []int{2, 7, 7, 15, solves}, []int{2, 7, 7, 15}, 4},
		{"a root succeeds", 2, 1, 0, []int{2, solves}, nil, 0},
		{"the furthest root and branch", 3, 2, 0, []int{2, 9, 4, 14, 11, 15, solves}, []int{9, 9, 14, 14}, 5},
		{"a habit", 1, 1, 19, []int{12}, []int{12, 12, 12, 12, 11, 12, 11, 12, 9, 12, 9, 12, 5, 12, 5, 12, 0, 12}, 18},
		{"progress after a habit", 1, 2, 0, []int{12, 12, 12, 12, 12, 16, 12, 16, 16, solves}, []int{12, 12, 12, 12, 11, 11, 16, 16, 16, 16}, 9},
		{"an earlier start gets less far", 1, 2, 0, []int{12, 12, 12, 12, 12, 11, 11, 12, 12, solves}, []int{12, 12, 12, 12, 11, 11, 12, 12, 9, 9}, 9},
		{"a whole round fails at a later turn", 1, 4, 0, []int{5, 7, 7, 7, 7, solves}, []int{5, 5, 5, 5, 7, 7, 7, 7}, 5},
		{"a habit at the first turn", 1, 1, 3, []int{0}, []int{0, 0}, 2},
		{"roots are no failed branches", 4, 1, 0, []int{5, 5, 5, 5, solves}, []int{5}, 4},
		{"a wrong name", 1, 1, 0, []int{18, 3, solves}, []int{18, 3}, 2},
		{"most blame a shared turn", 1, 4, 0, []int{15, 5, 9, 19, 5, solves}, []int{15, 15, 15, 15, 5, 5, 5, 5}, 5},
		{"all blame a shared turn", 1, 4, 0, []int{15, 5, 5, 5, 5, solves}, []int{15, 15, 15, 15, 5, 5, 5, 5}, 5},
		{"of shared turns the latest", 1, 2, 0, []int{15, 5, 9, solves}, []int{15, 15, 9, 9}, 3},
		{"half blame a shared turn", 1, 2, 0, []int{15, 5, 17, solves}, []int{15, 15, 17, 17}, 3},
		{"no new name", 1, 1, 7, []int{8, unnamed}, []int{8, 8, 8, 8, 7, 8}, 6},
		{"no name at all", 1, 1, 3, []int{unnamed}, []int{0, 0}, 2},
		{"the budget ends within a round", 1, 4, 7, []int{3, 4, 5, 6, 7, 8}, []int{3, 3, 3, 3, 7, 7}, 5},
		{"a round without a reward", 1, 2, 0, []int{3, breaks}, []int{3, 3}, 1},
		{"one branch breaks", 1, 2, 0, []int{3, breaks, 6, solves}, []int{3, 3, 6, 6}, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := rewound(t, untilSolved(c.size, c.branches, c.leaves), c.named...)
			require.Equal(t, c.began, got.began)
			require.Equal(t, c.asked, got.asked)
		})
	}
}

func TestRewindsEndWithoutABudget(t *testing.T) {
	require.Len(t, rewound(t, untilSolved(1, 5, 0), 3).began, 64)
	require.Len(t, rewound(t, untilSolved(1, 5, 101), 3).began, 100)
	s := untilSolved(1, 5, 0)
	s.Budget.ToolCalls = 1
	require.Len(t, rewound(t, s, 3).began, 64)
}

func TestRewindsUseTheThresholdOfTheJob(t *testing.T) {
	s, err := Spread{SolvedAbove: new(1.0)}.On(untilSolved(1, 1, 3))
	require.NoError(t, err)
	require.Equal(t, 1.0, s.SolvedAbove())
	require.Len(t, rewound(t, s, 4, solves).began, 2)
}

func TestUntilSolvedRefusesKeysThatItCannotFollow(t *testing.T) {
	err := Rewind{Size: 1, When: anyFails, Rewinds: 2, UntilSolved: true}.Validate()
	for _, want := range []string{"branches is 0", "rewinds is 2", "when is any_fails"} {
		require.ErrorContains(t, err, want)
	}
}

func TestRewindsGoOnFromTheNewerOfTwoRolloutsThatGotAsFar(t *testing.T) {
	// Rollout 5 begins at turn 11, and reaches turn 12 in another context.
	got := rewound(t, untilSolved(1, 1, 7), 12)
	require.Equal(t, []string{"0", "0", "0", "0", "0", "5"}, got.after)
}

func TestNoJudgeReadsARoundThatTheBudgetHasCutShort(t *testing.T) {
	s := untilSolved(1, 4, 0)
	s.Budget.Turns = 3*walkTurns - 1
	got := rewound(t, s, 3)
	require.Equal(t, []int{3}, got.began)
	require.Equal(t, 1, got.asked)
}
