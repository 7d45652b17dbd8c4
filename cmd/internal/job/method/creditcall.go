package method

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"focus/internal/batch/engine"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// creditCall is the state of one run of a job's advantage estimator over one group.
type creditCall struct {
	Group
	with engine.Access
	// states has the JSON of the `state` of each Python estimator. The key is the estimator's position and, if there is
	// one, the agent, such as "0" or "1/judge".
	states map[string]json.RawMessage
	terms  int
	tokens []leafTokens
}

// creditTerm is one Python estimator within a [creditCall]. Its weight is the product of the weights of the `combine`
// terms that contain it.
type creditTerm struct {
	*estimator
	call     *creditCall
	weight   float64
	stateKey string
	// before is the JSON of the estimator's `state` before this group.
	before json.RawMessage
}

// Estimate computes the advantages of a group with an estimator that is written in Python or has Python terms. It
// writes the estimator's new state and its advantages for single tokens into the argument to.
func Estimate(ctx context.Context, e credit.Estimator, to *engine.CreditCall, g Group, numbers credit.Tree) (*credit.Credit, error) {
	states, err := partsOfState(to.State)
	if err != nil {
		return nil, err
	}
	c := &creditCall{Group: g, with: to.Access, states: states}
	e.Method = c.bind(ctx, e.Method, 1)
	worth, err := e.Estimate(numbers)
	if err != nil {
		return nil, err
	}
	if len(c.states) > 0 {
		text, _ := json.Marshal(c.states) // each state was read as JSON, so it can be written
		to.State = string(text)
	}
	for _, l := range c.tokens {
		l.addTo(to, worth)
	}
	return worth, nil
}

func (c *creditCall) bind(ctx context.Context, m credit.Method, weight float64) credit.Method {
	if m, ok := m.(*estimator); ok {
		t := creditTerm{estimator: m, call: c, weight: weight, stateKey: strconv.Itoa(c.terms)}
		if c.Agent != "" {
			t.stateKey += "/" + strings.ToValidUTF8(c.Agent, "?")
		}
		t.before = c.states[t.stateKey]
		c.terms++
		return credit.TurnFunc{Name: m.Name, Advantages: func(leaves []credit.Leaf, nodes []credit.Node) ([][]*float64, error) {
			return t.advantages(ctx, leaves, nodes)
		}}
	}
	terms := slices.Clone(m.Abilities().Terms)
	if terms == nil {
		return m
	}
	for i, term := range terms {
		terms[i].Method = c.bind(ctx, term.Method, weight*term.Weight)
	}
	return credit.Combine{Terms: terms}
}

// rolloutCredit has the advantages that Python returned for one rollout: one number for All turns, or one for Each
// segment that Python was shown. Tokens has one number per token for some segments, in place of the segment's number.
type rolloutCredit struct {
	All    *float64
	Each   []*float64
	Tokens map[int][]float64
}

func endOf(l credit.Leaf) search.NodeID { return search.NodeID(l.Branch[len(l.Branch)-1]) }

func (t creditTerm) advantages(ctx context.Context, leaves []credit.Leaf, nodes []credit.Node) ([][]*float64, error) {
	input := t.job.describeGroup(t.call.Group, leaves, nodes)
	results, state, err := t.ask(ctx, input, leaves)
	if err != nil {
		return nil, err
	}
	// Hinted and rewound branches are compared in separate calls. The estimator's state is not kept after such a call,
	// because their successes must not enter a running baseline.
	isApart := slices.ContainsFunc(leaves[0].Branch, func(n int) bool { return nodes[n].Apart })
	if state != "" && !isApart {
		t.call.states[t.stateKey] = json.RawMessage(state)
	}
	lists := make([][]*float64, len(leaves))
	for i, r := range input.Rollouts {
		each := results[i].Each
		if results[i].All == nil && each == nil {
			continue
		}
		lists[i] = slices.Repeat([]*float64{results[i].All}, r.logLength)
		own := leafTokens{leaf: endOf(leaves[i])}
		for k, a := range each {
			at := r.positions[k]
			lists[i][at] = a
			if numbers := results[i].Tokens[k]; len(numbers) > 0 {
				ofTurn, differences := splitTokens(numbers, t.weight)
				lists[i][at] = &ofTurn
				own.turns = append(own.turns, tokenCredit{fromEnd: r.logLength - 1 - at, differences: differences})
			}
		}
		if own.turns != nil {
			t.call.tokens = append(t.call.tokens, own)
		}
	}
	return lists, nil
}

// ask calls the user's estimator on a group. It returns the advantages, and the JSON of the estimator's new `state`.
func (t creditTerm) ask(ctx context.Context, input creditInput, leaves []credit.Leaf) (results []rolloutCredit, state string, _ error) {
	c := t.call
	if c.Agent == "" && hasAgentScores(c.Tree) {
		// With scores per agent, the estimator is called once for each agent. This pass over the whole rollouts only
		// supplies their values, so it needs no advantages from Python.
		return slices.Repeat([]rolloutCredit{{All: new(0.0)}}, len(leaves)), "", nil
	}
	ends := make([]*rollout.State, len(leaves))
	for i, l := range leaves {
		ends[i] = &c.Tree.Node(endOf(l)).State
	}
	asks := &scores{function: t.function, with: c.with, known: &knownMessages{unread: ends}}
	// Python names a sampled reply by three numbers: the index of the rollout, and the start and end of a range of its
	// segments.
	asks.sampledAt = func(place []int) (end *rollout.State, turns []*rollout.Turn) {
		end = ends[place[0]]
		log := slices.Collect(end.Turns())
		for _, at := range input.Rollouts[place[0]].positions[place[1]:place[2]] {
			turns = append(turns, log[at])
		}
		return end, turns
	}
	input.episodes.State = t.before
	given := struct {
		creditInput
		State json.RawMessage `json:"state,omitempty"`
	}{input, t.before}
	out := scorerResult{Numbers: &results}
	if err := t.score(ctx, asks, given, &out); err != nil {
		return nil, "", err
	}
	t.warnOfChanges(out.Changes)
	return results, out.State, nil
}
