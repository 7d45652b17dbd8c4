package view

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/search/credit"
)

func TestAnEstimatorHasTheNameThatAJobWrites(t *testing.T) {
	td := credit.TD{Form: credit.TDLOO}
	inPython := credit.TurnFunc{Name: "python{tree.td.py}"}
	for want, method := range map[string]credit.Method{
		"grpo":         credit.Chain{Base: credit.BaseGRPO},
		"drgrpo":       credit.Chain{Base: credit.BaseDrGRPO},
		"rloo":         credit.Chain{Base: credit.BaseRLOO},
		"broadcast":    credit.Broadcast{Base: credit.BaseGRPO},
		"redistribute": credit.Redistribute{Base: credit.BaseRLOO},
		"tree-grpo":    credit.TreeGRPO{Form: credit.TreeGRPOSum},
		"subgroup":     credit.Subgroup{Form: credit.SubgroupAvg},
		"td":           td,
		"gae":          credit.GAE{Lambda: 0.95},
		"treerl":       credit.TreeRL{},
		"pairs":        credit.Pairs{},
		"shrunk":       credit.Shrunk{Kappa: 1, Prior: new(0.5)},
		"fold":         credit.DefaultFoldShape(),
		"mistake":      credit.Mistake{Base: credit.BaseGRPO, Penalty: 1},
		"tree.td.py":   inPython,
		"by_length":    credit.TurnFunc{Name: "python{object:by_length}"},
		"tree.mine{2}": credit.Func{Name: "tree.mine{2}"},

		"combine(0.5·td + 2·tree.td.py)": credit.Combine{Terms: []credit.Term{{Weight: 0.5, Method: td}, {Weight: 2, Method: inPython}}},
	} {
		require.Equal(t, want, estimatorName(method.ID()), method.ID())
	}
}

func TestASearchInPythonHasTheNameOfItsCode(t *testing.T) {
	for _, c := range []struct{ strategy, job, want string }{
		{"tree-grpo", `{"search": {"kind": "tree-grpo"}}`, "tree-grpo"},
		{"python", `{"search": "retry.py"}`, "retry.py"},
		{"python", `{"search": {"path": "/methods/retry.py"}}`, "retry.py"},
		{"python", `{"search": {"path": "object:fork"}}`, "fork"},
		{"python", ``, "python"},
	} {
		p := treePage{Run: &snapshot{}, TreeView: &dataset.TreeView{Strategy: c.strategy}}
		p.Run.Config = json.RawMessage(c.job)
		require.Equal(t, c.want, p.SearchName(), c.job)
	}
}

func TestATreeShowsNoStoredNames(t *testing.T) {
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{
		ID: "0123456789", Tasks: 1, Size: 2, Strategy: "<b>", Estimator: "tree.td{loo}",
		Edit: func(_ int, tree *dataset.Tree) { tree.Nodes[2].Probe = true },
	})}})
	_, page := get(t, s, "/0123/tree/task-0?at=1&x=2")
	text := shownIn(page, `<main.*</main>`)[0]
	for _, want := range []string{
		"Search: &lt;b&gt; . Advantage estimator: td .", "one of the first rollouts", "A probe is a rollout that", "not trained: it only estimates a value",
	} {
		require.Contains(t, text, want)
	}
	require.NotRegexp(t, `tree\.td|roots|value-probe|\bpass\b|apart|estimate comes`, text)
}

func TestADroppedGroupHasAShortReason(t *testing.T) {
	for stored, want := range map[string]string{dataset.InvalidZeroSpread: "zero variance", dataset.InvalidInexact: "inexact", "stale": "stale"} {
		require.Equal(t, want, whyDropped(stored))
	}
}
