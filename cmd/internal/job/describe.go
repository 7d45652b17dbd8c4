package job

import (
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strconv"

	"focus/agent"
	contexts "focus/context"
	"focus/internal/config"
	"focus/parser"
	"focus/search/credit"
)

// Description is what a trainer must know of a job in order to complete its keys.
// docs/reference/formats.md explains the fields.
type Description struct {
	Keys map[string]any `json:"keys"`

	Tree            bool `json:"tree"`
	BeginsWithGroup bool `json:"begins_with_group"`
	PolicyIsService bool `json:"policy_is_service"`
	ValueInPython   bool `json:"value_in_python"`

	Credit  creditFacts   `json:"credit"`
	Sources []sourceFacts `json:"sources"`
}

type creditFacts struct {
	IsDefault              bool `json:"is_default"`
	PerRollout             bool `json:"per_rollout"`
	TakesBase              bool `json:"takes_base"`
	InPython               bool `json:"in_python"`
	LearnsFromEqualRewards bool `json:"learns_from_equal_rewards"`
}

type sourceFacts struct {
	Splits           bool `json:"splits"`
	Compacts         bool `json:"compacts"`
	OwnSampling      bool `json:"own_sampling"`
	SegmentsAreSteps bool `json:"segments_are_steps"`
	EnvIsService     bool `json:"env_is_service"`
	StartsProcesses  bool `json:"starts_processes"`
	HandsOut         bool `json:"hands_out"`

	Teacher map[string]any `json:"teacher"`
}

// sumKeys is implemented by the configuration of an advantage estimator that adds up other estimators.
type sumKeys interface{ Methods() []config.Section }

// Describe reads a job as [Load] does, but checks only its syntax: a trainer still adds and replaces keys.
// It opens no tasks, model or environment, and starts no Python.
func Describe(r *Registry, file string, set []string) (Description, error) {
	name, text, err := Read(file)
	if err != nil {
		return Description{}, err
	}
	doc, err := r.document(name, text, set)
	if err != nil {
		return Description{}, err
	}
	p := &Plan{registry: r}
	_ = doc.Decode(&p.Config) // decoding goes on after a wrong key, which the start of the job reports
	keys, err := p.writtenKeys(doc)
	if err != nil {
		return Description{}, err
	}
	p.fill()
	strategy := KindOf(&r.Strategies, p.Config.Search)
	d := Description{
		Keys:            keys,
		Tree:            !strategy.OnlyGroup,
		BeginsWithGroup: strategy.BeginsWithGroup,
		PolicyIsService: KindOf(&r.Policies, p.Config.Policy).Service,
		ValueInPython:   KindOf(&r.Values, p.Config.Value).InPython,
		Credit:          p.creditFacts(),
	}
	for _, s := range p.Sources() {
		d.Sources = append(d.Sources, s.sourceFacts())
	}
	return d, nil
}

// writtenKeys returns the keys of the job as the user wrote them, without defaults. Each section that holds one kind is
// in its long form, such as {kind: group}.
func (p *Plan) writtenKeys(doc *config.Document) (map[string]any, error) {
	keys, err := doc.Written()
	if err != nil {
		return nil, err
	}
	c, kinds := p.Config, p.registry.sections()
	for _, s := range []config.Section{c.Env, c.Player, c.Policy, c.Teacher, c.Parser, c.Search, c.Credit, c.Value} {
		if s.Given() {
			keys[s.Path()] = config.LongForm(kinds[s.Path()], s)
		}
	}
	keepFloats(keys)
	return keys, nil
}

// keepFloats replaces the floats that JSON would turn into integers, and the infinities that JSON would refuse. A chat
// template prints 1.0 and 1 differently.
func keepFloats(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for key, inner := range v {
			v[key] = keepFloats(inner)
		}
	case []any:
		for i, inner := range v {
			v[i] = keepFloats(inner)
		}
	case float64:
		switch {
		case math.IsInf(v, 1):
			return json.Number("1e999")
		case math.IsInf(v, -1):
			return json.Number("-1e999")
		case v == math.Trunc(v):
			return json.Number(strconv.FormatFloat(v, 'f', 1, 64))
		}
	}
	return value
}

func (p *Plan) creditFacts() creditFacts {
	isDefault := p.chooseCredit()
	r, s := p.registry, p.Config.Credit
	return creditFacts{
		IsDefault:              isDefault,
		PerRollout:             KindOf(&r.Estimators, s).PerRollout,
		TakesBase:              r.Estimators.Key(s, "base") == reflect.TypeFor[credit.Base](),
		InPython:               r.anyTerm(s, func(k Kind) bool { return k.InPython }),
		LearnsFromEqualRewards: r.anyTerm(s, func(k Kind) bool { return k.LearnsFromEqualRewards }),
	}
}

// anyTerm reports whether a condition holds for the kind of an advantage estimator. For an estimator that adds up
// others, one such term is enough.
func (r *Registry) anyTerm(s config.Section, holds func(Kind) bool) bool {
	if sum, ok := config.Unchecked(&r.Estimators, s).(sumKeys); ok {
		return slices.ContainsFunc(sum.Methods(), func(term config.Section) bool { return r.anyTerm(term, holds) })
	}
	return holds(KindOf(&r.Estimators, s))
}

func (p *Plan) sourceFacts() sourceFacts {
	c, r := p.Config, p.registry
	program := p.program()
	f := sourceFacts{
		Splits:           p.hasProgram(),
		SegmentsAreSteps: p.segmentsAreSteps(),
		EnvIsService:     KindOf(&r.Envs, c.Env).Service,
		StartsProcesses:  program != nil && program.Process,
		HandsOut:         p.HandsOut(),
		Teacher:          config.LongForm(&r.teachers, c.Teacher),
	}
	for _, s := range c.Context {
		// A context manager that a user has registered has no description, so it counts as one that compacts the
		// context.
		kind := KindOf(&r.Managers, s)
		sampling, _ := config.LongForm(&r.Managers, s)["sampling"].(map[string]any)
		f.Splits = f.Splits || !kind.KeepsMessages || kind.CutsReplies
		f.Compacts = f.Compacts || !kind.KeepsMessages
		f.OwnSampling = f.OwnSampling || len(sampling) > 0
	}
	return f
}

// segmentsAreSteps reports whether the source samples replies in segments of a fixed size, and counts each segment as a
// turn; see [agent.SegmentsAreSteps].
func (p *Plan) segmentsAreSteps() bool {
	d := Deps{Seed: p.Config.Seed}
	manager, err := p.buildManager(d)
	if err != nil {
		return false // the job cannot start, or it has a manager in Python, which gets whole replies
	}
	if cut, _ := contexts.SegmentationOf(manager); cut.Tokens == 0 {
		return false // context.continuation is meant to go on beyond the limit of a reply
	}
	var named parser.Parser
	if p.Config.Parser.Given() {
		named, err = p.registry.Parsers.Build(d, p.Config.Parser)
	}
	return err == nil && agent.SegmentsAreSteps(manager, named)
}
