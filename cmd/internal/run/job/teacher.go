package job

import (
	"context"
	"errors"
	"fmt"

	"focus/cmd/internal/run/rundir"
	"focus/cmd/internal/run/teacher"
	"focus/internal/notice"
	"focus/policy"
	"focus/rollout"
)

// teacherConfig has the keys of a kind of policy and those of every teacher.
type teacherConfig[C any] struct {
	Own  C            `yaml:",inline"`
	Keys teacher.Keys `yaml:",inline"`
}

func (c teacherConfig[C]) Validate() error {
	if own, ok := any(c.Own).(interface{ Validate() error }); ok {
		return errors.Join(own.Validate(), c.Keys.Validate())
	}
	return c.Keys.Validate()
}

func (c teacherConfig[C]) keys() teacher.Keys { return c.Keys }

// RegisterPolicy adds a kind of model, as a policy and as a teacher.
func RegisterPolicy[C any](r *Registry, kind Kind, defaults C, build func(Deps, C) (policy.Policy, error)) {
	RegisterDefaults(&r.Policies, kind, defaults, build)
	RegisterDefaults(&r.teachers, kind, teacherConfig[C]{Own: defaults}, func(d Deps, c teacherConfig[C]) (policy.Policy, error) { return build(d, c.Own) })
}

// selfKind is the teacher that is the policy itself.
const selfKind = "self"

// teacherKeys returns zero if the source has no teacher.
func (p *Plan) teacherKeys() (k teacher.Keys) {
	if c, ok := p.registry.teachers.Keys(p.Config.Teacher).(interface{ keys() teacher.Keys }); ok {
		k = c.keys()
	}
	return k
}

// distills reports whether the credit of the job reads a teacher.
func (p *Plan) distills() bool {
	e, err := p.registry.Estimators.Build(Deps{}, p.Config.Credit)
	return err == nil && e.distill.Weight != 0
}

// needsReward reports whether the rollouts of a source teach nothing without a reward.
func (p *Plan) needsReward() bool { return !p.Config.Teacher.Given() || !p.distills() }

// Distill is the teacher's part in an estimator.
type Distill struct {
	// Weight multiplies the difference of the logprobs.
	Weight float64
	// Only says that rewards do not count.
	Only bool
}

// Distilling returns an estimator with a teacher's part.
func Distilling(e Estimator, d Distill) Estimator {
	e.distill = d
	return e
}

// DistillOf returns the teacher's part in an estimator.
func DistillOf(e Estimator) Distill { return e.distill }

// openTeachers opens the teacher of each source, after the policy was probed. Sources share the job's.
func (l *Live) openTeachers(ctx context.Context, d Deps) error {
	if r := l.Plan.reused; r != nil && r.replay {
		return nil
	}
	opened := map[string]*teacher.Teacher{}
	l.teachers = map[string]rundir.Teacher{}
	l.teacherModels = map[string]Model{}
	for _, s := range l.Sources {
		section := s.Plan.Config.Teacher
		if !section.Given() {
			// If rewards do not count, the rows of a source without a teacher would all have the advantage 0.
			if l.Estimate.distill.Only {
				return s.Plan.named(errNoTeacher)
			}
			continue
		}
		if opened[section.Path()] == nil {
			t, err := l.openTeacher(ctx, d, s.Plan)
			if err != nil {
				return section.Under(err)
			}
			opened[section.Path()] = t
		}
		s.Teacher = opened[section.Path()]
	}
	if l.Estimate.distill.Weight != 0 && len(opened) == 0 {
		return errNoTeacher
	}
	return nil
}

var errNoTeacher = errors.New("teacher: is missing, and `credit: distill` needs one, for example `teacher: {kind: server, url: \"http://127.0.0.1:8001\"}`")

func (l *Live) openTeacher(ctx context.Context, d Deps, p *Plan) (*teacher.Teacher, error) {
	key := p.Config.Teacher.Path()
	model := l.Policy
	t := &teacher.Teacher{Keys: p.teacherKeys(), Prepare: l.taskModel().prepare, Weight: l.Estimate.distill.Weight}
	if !l.Can.ExactTokens {
		return nil, errors.New("the policy shows no token ids, so nothing can score them: use policy: {kind: server}")
	}
	_, offline := l.Policy.(absent)
	if p.Config.Teacher.Kind != selfKind {
		var err error
		model, err = l.probeTeacher(ctx, d, p)
		offline = errors.Is(err, policy.ErrNoServer) && l.reusesAnswers(key)
		if err != nil && !offline {
			return nil, err
		}
	} else if t.Hint == "" {
		return nil, errors.New("hint: is missing: without one, the policy cannot teach itself. For another model, name its kind")
	}
	if offline {
		return l.absentTeacher(t, key)
	}
	can := model.Abilities()
	if can.ScoreTop == nil {
		return nil, errors.New("it gives no logprobs of a prompt: use kind: server with vLLM or SGLang, which need no flag for that; llama-server and chat APIs cannot")
	}
	if err := teacher.SameVocabulary(l.Can, can); err != nil {
		return nil, err
	}
	if err := tryTeacher(ctx, model, t.TopK); err != nil {
		return nil, err
	}
	now := rundir.Teacher{Version: model.Version(), Policy: can.Description}
	now.Policy.Window = can.Window
	now.Name = l.teacherName(key, now)
	l.teachers[key] = now
	t.Name = now.Name
	t.Version = model.Version
	t.Window = can.Window
	t.Score = can.ScoreTop
	if p.Config.Teacher.Kind != selfKind {
		if can.FixWeights != nil {
			can.FixWeights()
		}
		t.PrepareOwn = model.Prepare
		student := teacher.Model{Policy: l.Policy, Folder: l.model.Folder}
		for _, text := range teacher.OtherFormat(student, teacher.Model{Policy: model, Folder: l.teacherModels[key].Folder}) {
			p.Warnings.WarnEach(notice.TeacherFormat, key+": "+text)
		}
	}
	return t, nil
}

func (l *Live) probeTeacher(ctx context.Context, d Deps, p *Plan) (policy.Policy, error) {
	key := p.Config.Teacher.Path()
	found := Model{Folder: l.partOf().TeacherDirs[key]}
	d.Model = &found
	model, err := p.registry.teachers.Build(d, p.Config.Teacher)
	if err != nil {
		return nil, err
	}
	can := model.Abilities()
	l.closers = append(l.closers, can.Close)
	l.teacherModels[key] = found
	if can.Probe != nil {
		err = can.Probe(ctx)
	}
	return model, err
}

// tryTeacher refuses a model that does not give the k most likely ids.
func tryTeacher(ctx context.Context, model policy.Policy, k int) error {
	if k == 0 {
		return nil // the probe has scored a text
	}
	k = max(k, 2) // some servers list only the id that they were sent, which would look like the best one
	p, err := model.Prepare([]rollout.Message{rollout.User("Hello")}, nil)
	if err != nil {
		return err
	}
	got, err := model.Abilities().ScoreTop(ctx, p.Tokens.Truncate(1), p.Tokens.From(1), k)
	if err == nil {
		err = teacher.Check(got, p.Tokens.Len()-1, k)
	}
	if err != nil {
		return fmt.Errorf("top_k: it does not give the %d most likely ids (%w): lower top_k, or start vLLM with --max-logprobs %[1]d", k, err)
	}
	return nil
}

// TeacherModels returns the folders that the teachers have opened, by their keys.
func (l *Live) TeacherModels() map[string]Model { return l.teacherModels }

// partOf returns zero unless this is a worker.
func (l *Live) partOf() Part {
	part, _ := l.Plan.Mode.(Part)
	return part
}
