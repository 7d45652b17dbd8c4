package engine

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"focus/internal/fault/blame"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// dropFilter finds, for each rollout, the value that the key credit.drop_by names. A group in which all these values
// are equal has zero variance. It is safe for concurrent use.
type dropFilter struct {
	name    string
	sources int

	mu sync.Mutex
	// exists says that the rewards of some source have the named value. Until then, without lists the sources whose
	// rewards have shown that they lack it.
	exists  bool
	without map[string]bool
}

func newFilter(name string, sources map[string]*Source) *dropFilter {
	if name == credit.DropByReturn {
		name = ""
	}
	f := &dropFilter{name: name, sources: len(sources), exists: name == "", without: map[string]bool{}}
	for _, s := range sources {
		f.exists = f.exists || slices.ContainsFunc(s.Rewards, func(r Reward) bool { return r.Name == name })
	}
	return f
}

// fill sets [credit.Node.Filter] of each rollout to the value that credit.drop_by names. A rollout without that value
// counts with its reward. It returns an error if the name is ambiguous, or if no source has it.
func (f *dropFilter) fill(t *search.Tree, numbers credit.Tree) error {
	if f.name == "" {
		return nil
	}
	others := map[string]*float64{}
	found := false
	lacksValue := false
	for n := range t.Nodes() {
		if numbers.Nodes[n.ID].Reward == nil || n.Expansion.Stopped {
			continue
		}
		reward, _ := n.State.Reward()
		values := valuesOf(n.State.Parts, reward)
		switch v, has := values[f.name]; {
		case has && v == nil:
			return blame.Mark(blame.Job, fmt.Errorf("credit.drop_by: several rewards have the key %q: write the name of one before it, as in NAME.%[1]s", f.name))
		case has:
			numbers.Nodes[n.ID].Filter, found = v, true
		case n.State.BrokenEnd() == nil && !slices.ContainsFunc(n.State.Parts, func(p rollout.Part) bool { return p.Failure != nil }):
			// A reward that broke returns no keys. So only a rollout whose rewards all worked shows that the name in
			// credit.drop_by is wrong.
			lacksValue = true
			maps.Copy(others, values)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.exists = f.exists || found
	if f.exists || !lacksValue {
		return nil
	}
	f.without[t.Task.Source] = true
	// In a mixture, it is enough that one source has the named value. The other sources are filtered by their rewards.
	if len(f.without) < f.sources {
		return nil
	}
	names := append(slices.Sorted(maps.Keys(others)), credit.DropByReturn)
	return blame.Mark(blame.Job, fmt.Errorf("credit.drop_by: no reward has the name %q or returns a number under this key: use one of %s", f.name, strings.Join(names, ", ")))
}

// fillAgent sets [credit.Node.Filter] of each rollout to the value that credit.drop_by names, from the
// scores of one agent.
func (f *dropFilter) fillAgent(t *search.Tree, numbers credit.Tree, agent string) {
	for n := range t.Nodes() {
		leaf := &numbers.Nodes[n.ID]
		if f.name == "" || leaf.Reward == nil {
			continue
		}
		named := valuesOf(n.State.ScoredAs(agent).Parts, *leaf.Filter)[f.name]
		leaf.Filter = cmp.Or(named, leaf.Filter)
	}
}

// valuesOf returns the values of a rollout by the names that credit.drop_by may have. The value of a key
// that several rewards return is nil.
func valuesOf(parts []rollout.Part, reward float64) map[string]*float64 {
	values := map[string]*float64{}
	for _, p := range parts {
		for key, v := range numbersIn(p.Extra) {
			values[p.Name+"."+key] = &v
			if _, twice := values[key]; twice {
				values[key] = nil
			} else {
				values[key] = &v
			}
		}
	}
	if len(parts) <= 1 {
		if len(parts) == 1 && parts[0].Value != nil {
			reward = *parts[0].Value
		}
		if len(values) == 0 {
			// verl's reward manager for DAPO gives a bare score the name "acc".
			values["acc"] = &reward
		}
		if values["score"] == nil {
			values["score"] = &reward
		}
	}
	for _, p := range parts {
		if p.Value != nil {
			values[p.Name] = p.Value
		}
	}
	return values
}

// numbersIn returns the keys of a JSON object that have a number, or a truth value as 0 or 1.
func numbersIn(object json.RawMessage) map[string]float64 {
	var keys map[string]any
	// A JSON value that is no object has no keys, so the error is ignored.
	_ = json.Unmarshal(object, &keys)
	numbers := map[string]float64{}
	for key, v := range keys {
		switch v := v.(type) {
		case float64:
			numbers[key] = v
		case bool:
			numbers[key] = 0
			if v {
				numbers[key] = 1
			}
		}
	}
	return numbers
}
