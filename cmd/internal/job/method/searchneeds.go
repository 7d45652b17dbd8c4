package method

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/tidwall/gjson"

	"focus/internal/batch/engine"
	"focus/rollout"
	"focus/search"
)

// maxRequests limits how often one call of a user's function can wait for focus, in order to end an endless loop. The
// call's time limit would not end it, because that limit starts again with each answer.
const maxRequests = 1 << 16

// errBudgetSpent ends a search whose question or score no longer fits its budget, just as an expansion that does not
// fit ends it.
var errBudgetSpent = search.ErrEnded

// request is a call from the user's code to focus for whose answer the code waits, such as a call of `ask` or `score`.
type request struct {
	what json.RawMessage
	line string
	// messages has the prompt of a question from a search in Go. It is kept out of the JSON in what, which would lose
	// the images.
	messages []rollout.Message
	// number counts the requests that the user's function has made before this one. It does not depend on timing.
	number int
}

// operation answers all requests of a search's step that have the same `op`, such as "ask", before the expansions of
// that step run. Its cost is charged to the budget, even if it returns [errBudgetSpent]. After another error, it can be
// called again with the same requests.
type operation func(context.Context, engine.Access, []request) (answers []any, cost search.Cost, err error)

func (p *planner) operations() map[string]operation {
	return map[string]operation{"ask": p.ask, scoreOp: p.score}
}

// opOf returns the kind of a request, such as "ask" or "score". It returns "" for a call of t.expand.
func opOf(what json.RawMessage) string { return gjson.GetBytes(what, "op").Str }

// UseBudget receives the functions that check and charge the budget of the tree. The search calls it before the first
// round.
func (p *planner) UseBudget(fits func(search.Cost) bool, charge func(search.Cost)) {
	p.fits = fits
	p.charge = charge
}

// serve answers the calls of t.ask and t.score in a step that have no answer yet.
func (p *planner) serve(ctx context.Context, with engine.Access, s *step) error {
	for i, what := range s.Needs {
		op := opOf(what)
		if op == "" || p.served[i] != nil || !p.Waits() {
			continue
		}
		if p.earlierRequests > maxRequests {
			return p.badValueAt(s.Lines[i], fmt.Errorf("the search has waited for focus more than %d times: give its loop an end", maxRequests))
		}
		requests := s.requestsWith(op, p.earlierRequests)
		answers, cost, err := p.operations()[op](ctx, with, requests)
		if errors.Is(err, errBudgetSpent) {
			p.End()
		} else if err != nil {
			return err
		}
		p.charge(cost)
		for k, answer := range answers {
			p.served[requests[k].number-p.earlierRequests] = answer
		}
	}
	return nil
}

// requestsWith returns the requests of a step whose `op` is op. earlier is the number of requests in the steps before.
func (s *step) requestsWith(op string, earlier int) (requests []request) {
	for i, what := range s.Needs {
		if opOf(what) == op {
			requests = append(requests, request{what: what, line: s.Lines[i], number: earlier + i})
		}
	}
	return requests
}

// allAnswers returns the answers to all requests of the last round in order: the new nodes for each call of t.expand,
// and the stored answer for each other request.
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
