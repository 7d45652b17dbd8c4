package cmd_test

import (
	"context"
	"fmt"
	"testing"

	"focus/cmd"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

type countedMethod struct {
	credit.Method
	*calls
}

func (m countedMethod) Validate() error {
	m.Add(1)
	return m.Method.Validate()
}

// stumble walks, but one call in four names a tool that does not exist. The rules for folds punish that turn.
func stumble(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	name := "walk"
	if uint64(c.Sampling.Seed)%4 == 0 {
		name = "run"
	}
	return scripted.Encode(fmt.Sprintf("<tool_call>\n{\"name\": %q, \"arguments\": {}}\n</tool_call><|im_end|>", name)), nil
}

// estimators has the methods that need something of their job. Package credit compares the wrappers of all methods.
func estimators() partKind[credit.Method] {
	row := func(name string, bare credit.Method) partRow[credit.Method] {
		return partRow[credit.Method]{name: name, make: func(t *testing.T) (cmd.Job, credit.Method, []credit.Method) {
			j := walkingJob(t, 0)
			j.Agent.Policy = scripted.New(stumble)
			j.Agent.MaxSteps = 6
			j.Search = search.Group{Size: 4}
			return j, bare, nil
		}}
	}
	byPosition := credit.TurnFunc{Name: "position", Advantages: func(leaves []credit.Leaf, _ []credit.Node) (all [][]*float64, _ error) {
		for _, l := range leaves {
			var turns []*float64
			for range l.End.Turns() {
				turns = append(turns, new(float64(len(turns))))
			}
			all = append(all, turns)
		}
		return all, nil
	}}
	return partKind[credit.Method]{
		put:      func(j *cmd.Job, m credit.Method) { j.Credit.Method = m },
		remove:   func(j *cmd.Job) { j.Credit.Method = credit.Chain{Base: credit.BaseGRPO} },
		embed:    func(m credit.Method) credit.Method { return struct{ credit.Method }{m} },
		override: func(m credit.Method, n *calls) credit.Method { return countedMethod{m, n} },
		rows:     []partRow[credit.Method]{row("fold shape", credit.FoldShape{Base: credit.BaseGRPO, Hi: 6}), row("by turn", byPosition)},
	}
}
