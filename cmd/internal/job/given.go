package job

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/tidwall/gjson"

	"focus/internal/batch/wiring"
	"focus/internal/config"
	"focus/rollout"
	"focus/search"
)

// Given has the parts that a Go program gives to a job as values. They take the place of keys, and the job does not
// close them.
type Given = wiring.Parts

// ParseWith is [Parse] for a job whose text leaves out what given has. It refuses a key that both have.
func ParseWith(r *Registry, name string, text []byte, given Given) (*Plan, error) {
	p := &Plan{registry: r, file: name, given: given}
	return p.parse(".", text, nil)
}

// takeGiven puts the given values into the configuration, which was decoded from doc.
func (p *Plan) takeGiven(doc *config.Document) error {
	g, c := p.given, &p.Config
	if err := g.Validate(); err != nil {
		return err
	}
	if err := checkGiven(g, doc); err != nil {
		return err
	}
	a := g.Agent
	takeIfSet(&c.Seed, a.Seed)
	takeIfSet(&c.Arrays, a.Arrays)
	c.Agent.takeFrom(a)
	c.Sampling.takeFrom(a.Sampling)

	p.parts = map[config.Section]any{}
	if a.Policy != nil {
		c.Policy = p.lend("policy", a.Policy)
	}
	if a.Env != nil {
		c.Env = p.lend("env", a.Env)
	}
	if a.Context != nil {
		c.Context = []config.Section{p.lend("context", a.Context)}
	}
	if a.Parser != nil {
		c.Parser = p.lend("parser", a.Parser)
	}
	if g.Search != nil {
		c.Search = p.lend("search", g.Search.Strategy())
	}
	if g.Credit.Method != nil {
		c.Credit = p.lend("credit", EstimatorOf(wiring.Complete(g.Credit)))
	}
	if g.Value != nil {
		c.Value = p.lend("value", ValueInGo(g.Value))
	}
	for i, r := range g.EngineRewards() {
		c.Reward = append(c.Reward, p.lend(fmt.Sprintf("reward[%d]", i), r))
	}
	return nil
}

// checkGiven refuses each key that the text of a job has, although a value is given for it.
func checkGiven(g Given, doc *config.Document) error {
	keys := g.Describe()
	if len(keys) == 0 {
		return nil
	}
	written, err := doc.JSON()
	if err != nil {
		return err
	}
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if gjson.GetBytes(written, key).Exists() {
			errs = append(errs, fmt.Errorf("%s: is set by a field and in Keys: remove one of them", key))
		}
	}
	isMixture := gjson.GetBytes(written, "mix").Exists()
	if isMixture && g.Agent.Env != nil {
		errs = append(errs, errors.New("Agent.Env: each source of a mixture opens its own environment; add yours with RegisterEnv and use a job file"))
	}
	if isMixture && len(g.Rewards) > 0 {
		errs = append(errs, errors.New("Job.Rewards: each source of a mixture has its own rewards; add yours with Register and name them in Keys"))
	}
	return errors.Join(errs...)
}

// takeFrom sets each parameter that sp has. As in agent.New, a temperature of 0 beside another parameter is greedy
// sampling, and not the default.
func (s *Sampling) takeFrom(sp rollout.SamplingParams) {
	if wiring.SetsSampling(sp) {
		s.Temperature = &sp.Temperature
	}
	if sp.TopP != 0 {
		s.TopP = &sp.TopP
	}
	takeIfSet(&s.TopK, sp.TopK)
	takeIfSet(&s.MinP, sp.MinP)
	takeIfSet(&s.TopLogprobs, sp.TopLogprobs)
}

func takeIfSet[T any](key *T, value T) {
	if !reflect.ValueOf(value).IsZero() {
		*key = value
	}
}

// lend returns the section that stands for a given part. It has no keys, and only names the part in errors.
func (p *Plan) lend(key string, part any) config.Section {
	section := config.Section{}.Or(key, wiring.GoKind)
	p.parts[section] = part
	return section
}

// isGiven reports whether a section stands for a value of the Go program that runs the job.
func (p *Plan) isGiven(s config.Section) bool { return p.parts[s] != nil }

// build returns the given part that a section stands for, or else builds the kind that it names.
func build[T any](p *Plan, kinds *config.Registry[Deps, T], d Deps, s config.Section) (T, error) {
	if p.isGiven(s) {
		return p.parts[s].(T), nil
	}
	return kinds.Build(d, s)
}

// closeLater lets [Live.Close] close what a section has built. A given part belongs to the program that gave it.
func (l *Live) closeLater(s config.Section, end func() error) {
	if !l.Plan.isGiven(s) {
		l.closers.add(end)
	}
}

// searchKeys returns the keys of the search with their defaults, as JSON.
func (p *Plan) searchKeys() ([]byte, error) {
	if s, ok := p.parts[p.Config.Search].(search.Strategy); ok {
		return wiring.StrategyParams(s)
	}
	return p.registry.Strategies.JSON(p.Config.Search)
}

// givenShapesRequests reports whether the policy, the environment, the context manager, the parser or the search is
// given as a value. These parts decide what the model is asked.
func (p *Plan) givenShapesRequests() bool {
	c := p.Config
	return slices.ContainsFunc([]config.Section{c.Policy, c.Env, c.Context[0], c.Parser, c.Search}, p.isGiven)
}
