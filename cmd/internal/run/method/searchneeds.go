package method

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/tidwall/gjson"

	"focus/cmd/internal/run/engine"
	"focus/rollout"
	"focus/search"
)

// maxNeeds ends a call that waits for focus in an endless loop. Its time limit does not, because that starts again
// with each answer.
const maxNeeds = 1 << 16

// errBudgetSpent ends a search, as an expansion does that no longer fits its budget.
var errBudgetSpent = search.ErrEnded

// need is something other than an expansion for which a user's code waits.
type need struct {
	what json.RawMessage
	line string
	// messages are those of a question from Go. They are not in what, because JSON would lose their pictures.
	messages []rollout.Message
	// number counts all needs of the call before this one. It does not depend on timing.
	number int
}

// operation answers all needs of a step that have the same `op`, before the expansions of that step. Its cost is
// charged to the budget, also with [errBudgetSpent]. After another error, it can be called again with the same needs.
type operation func(context.Context, engine.Access, []need) (answers []any, cost search.Cost, err error)

func (p *planner) operations() map[string]operation {
	return map[string]operation{"ask": p.ask, scoreOp: p.score}
}

// opOf returns "" for a call of t.expand.
func opOf(need json.RawMessage) string { return gjson.GetBytes(need, "op").Str }

// UseBudget is called by the search, before the first round.
func (p *planner) UseBudget(fits func(search.Cost) bool, charge func(search.Cost)) {
	p.fits = fits
	p.charge = charge
}

// serve answers the needs of a step that are no expansions, and have no answer yet.
func (p *planner) serve(ctx context.Context, with engine.Access, s *step) error {
	for i, what := range s.Needs {
		op := opOf(what)
		if op == "" || p.served[i] != nil || !p.Waits() {
			continue
		}
		if p.earlierNeeds > maxNeeds {
			return p.badValueAt(s.Lines[i], fmt.Errorf("the search has waited for focus more than %d times: give its loop an end", maxNeeds))
		}
		needs := s.needsWith(op, p.earlierNeeds)
		answers, cost, err := p.operations()[op](ctx, with, needs)
		if errors.Is(err, errBudgetSpent) {
			p.End()
		} else if err != nil {
			return err
		}
		p.charge(cost)
		for k, answer := range answers {
			p.served[needs[k].number-p.earlierNeeds] = answer
		}
	}
	return nil
}

// needsWith returns the needs with an `op`. earlier counts the needs of the steps before.
func (s *step) needsWith(op string, earlier int) (needs []need) {
	for i, what := range s.Needs {
		if opOf(what) == op {
			needs = append(needs, need{what: what, line: s.Lines[i], number: earlier + i})
		}
	}
	return needs
}

// allAnswers puts the paths of the last round between the answers to the other needs.
func (p *planner) allAnswers() []any {
	if len(p.calls) == 0 {
		return p.served
	}
	all := slices.Clone(p.served)
	paths := p.answers(p.TakePaths())
	for i := range all {
		if all[i] == nil {
			all[i] = paths[0]
			paths = paths[1:]
		}
	}
	return all
}
