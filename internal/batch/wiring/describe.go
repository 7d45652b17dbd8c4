package wiring

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"time"

	"focus/search"
)

// GoKind stands for a Go value in the description of a run. No job can name it, so nothing is ever built from it.
const GoKind = "go"

// Describe returns what the readers of a run learn of the parts that are not zero, by the keys of a job file.
func (p Parts) Describe() map[string]any {
	a, s := p.Agent, p.Agent.Sampling
	keys := map[string]any{"seed": a.Seed, "arrays": a.Arrays, "sampling.top_p": s.TopP, "sampling.top_k": s.TopK, "sampling.min_p": s.MinP}
	keys["sampling.top_logprobs"] = s.TopLogprobs
	for key, value := range agentKeys(a) {
		keys[key.name] = value.Interface()
		if duration, ok := value.Interface().(time.Duration); ok && duration != 0 {
			keys[key.name] = duration.String()
		}
	}
	maps.DeleteFunc(keys, func(_ string, v any) bool { return reflect.ValueOf(v).IsZero() })
	if SetsSampling(s) {
		keys["sampling.temperature"] = s.Temperature
	}
	for key, part := range map[string]any{"policy": a.Policy, "context": a.Context, "parser": a.Parser} {
		if part != nil {
			keys[key] = map[string]any{"kind": GoKind, "name": fmt.Sprintf("%T", part)}
		}
	}
	if a.Env != nil {
		keys["env"] = p.describeScorer(fmt.Sprintf("%T", a.Env))
	}
	if p.Search != nil {
		section := strategyKeys(p.Search.Strategy())
		section["kind"] = GoKind
		keys["search"] = section
	}
	if p.Credit.Method != nil {
		keys["credit"] = map[string]any{"kind": GoKind, "name": p.Credit.ID()}
	}
	if p.Value != nil {
		keys["value"] = map[string]any{"kind": GoKind}
	}
	var rewards []map[string]any
	for _, r := range p.Rewards {
		rewards = append(rewards, p.describeScorer(r.Name))
	}
	if rewards != nil {
		keys["reward"] = rewards
	}
	return keys
}

// describeScorer describes a Go value that gives rewards.
func (p Parts) describeScorer(name string) map[string]any {
	section := map[string]any{"kind": GoKind, "name": name}
	if p.OnError != "" {
		section["on_error"] = p.OnError
	}
	return section
}

func strategyKeys(s search.Strategy) map[string]any {
	return map[string]any{"name": s.Name, "solved_above": s.SolvedAbove()}
}

// StrategyParams returns [focus/dataset.Metadata].StrategyParams for a strategy that is a Go value.
func StrategyParams(s search.Strategy) ([]byte, error) { return json.Marshal(strategyKeys(s)) }

// AddTo returns the JSON of a job with the keys of [Parts.Describe]. Without any, the text stays as it is.
func (p Parts) AddTo(job []byte) ([]byte, error) {
	keys := p.Describe()
	if len(keys) == 0 {
		return job, nil
	}
	var all map[string]any
	decoder := json.NewDecoder(strings.NewReader(string(job)))
	decoder.UseNumber() // a seed can be too large for a float
	if err := decoder.Decode(&all); err != nil {
		return nil, err
	}
	for key, value := range keys {
		outer, inner, isNested := strings.Cut(key, ".")
		if !isNested {
			all[key] = value
			continue
		}
		section, ok := all[outer].(map[string]any)
		if !ok {
			section = map[string]any{}
			all[outer] = section
		}
		section[inner] = value
	}
	return json.Marshal(all)
}
