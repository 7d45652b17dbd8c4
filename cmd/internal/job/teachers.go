package job

import (
	"context"
	"errors"
	"fmt"

	"focus/internal/batch/rundir"
	"focus/internal/batch/teacher"
	"focus/policy"
	"focus/rollout"
)

// teachers opens the teachers of a job, and compares them with the teachers of earlier runs.
type teachers struct {
	plan    *Plan
	sources Sources
	// student is the policy whose tokens the teachers score.
	student *OpenModel
	distill Distill
	closers *closers

	// described has each teacher as run.json stores it, by the path of its section in the job.
	described map[string]rundir.Teacher
	// files has the folder of each teacher that is not the policy itself, by the same paths.
	files map[string]Model
}

// open opens the teacher of each source. The policy must be probed already. Sources that name no teacher of their own
// share the teacher of the job.
func (ts *teachers) open(ctx context.Context, d Deps) error {
	if r := ts.plan.reused; r != nil && r.replay {
		return nil
	}
	opened := map[string]*teacher.Teacher{}
	ts.described = map[string]rundir.Teacher{}
	ts.files = map[string]Model{}
	for _, s := range ts.sources {
		section := s.Plan.Config.Teacher
		if !section.Given() {
			// If rewards do not count, the rows of a source without a teacher would all have the advantage 0.
			if ts.distill.Only {
				return s.Plan.withSourceName(errNoTeacher)
			}
			continue
		}
		if opened[section.Path()] == nil {
			t, err := ts.openOne(ctx, d, s.Plan)
			if err != nil {
				return section.Under(err)
			}
			opened[section.Path()] = t
		}
		s.Teacher = opened[section.Path()]
	}
	if ts.distill.Weight != 0 && len(opened) == 0 {
		return errNoTeacher
	}
	return nil
}

func (ts *teachers) openOne(ctx context.Context, d Deps, p *Plan) (*teacher.Teacher, error) {
	key := p.Config.Teacher.Path()
	model := ts.student.Policy
	t := &teacher.Teacher{Keys: p.teacherKeys(), Prepare: ts.student.taskModel().prepare, Weight: ts.distill.Weight}
	if !ts.student.Can.ExactTokens {
		return nil, errors.New("the policy shows no token ids, so nothing can score them: use policy: {kind: server}")
	}
	_, offline := ts.student.Policy.(absent)
	if p.Config.Teacher.Kind != selfKind {
		var err error
		model, err = ts.probe(ctx, d, p)
		offline = errors.Is(err, policy.ErrNoServer) && ts.reusesAnswers(key)
		if err != nil && !offline {
			return nil, err
		}
	} else if t.Hint == "" {
		return nil, errors.New("hint: is missing: without one, the policy cannot teach itself. For another model, name its kind")
	}
	if offline {
		return ts.withoutServer(t, key)
	}
	can := model.Abilities()
	if can.ScoreTop == nil {
		return nil, errors.New("it gives no logprobs of a prompt: use kind: server with vLLM or SGLang, which need no flag for that; llama-server and chat APIs cannot")
	}
	if err := teacher.SameVocabulary(ts.student.Can, can); err != nil {
		return nil, err
	}
	if err := tryTeacher(ctx, model, t.TopK); err != nil {
		return nil, err
	}
	now := rundir.Teacher{Version: model.Version(), Policy: can.Description}
	now.Policy.Window = can.Window
	now.Name = ts.logName(key, now)
	ts.described[key] = now
	t.Name = now.Name
	t.Version = model.Version
	t.Window = can.Window
	t.Score = can.ScoreTop
	if p.Config.Teacher.Kind != selfKind {
		can.Control().FixWeights()
		t.PrepareOwn = model.Prepare
		student := teacher.Model{Policy: ts.student.Policy, Folder: ts.student.Files.Folder}
		ts.warnOfFormat(key, student, teacher.Model{Policy: model, Folder: ts.files[key].Folder})
	}
	return t, nil
}

func (ts *teachers) probe(ctx context.Context, d Deps, p *Plan) (policy.Policy, error) {
	key := p.Config.Teacher.Path()
	found := Model{Folder: ts.workerPart().TeacherDirs[key]}
	d.Model = &found
	model, err := p.registry.teachers.Build(d, p.Config.Teacher)
	if err != nil {
		return nil, err
	}
	can := model.Abilities()
	ts.closers.add(can.Close)
	ts.files[key] = found
	if can.Probe != nil {
		err = can.Probe(ctx)
	}
	return model, err
}

// workerPart returns what the coordinator has told this worker about the job. The result is zero if this process is no
// worker.
func (ts *teachers) workerPart() Part {
	part, _ := ts.plan.Mode.(Part)
	return part
}

var errNoTeacher = errors.New("teacher: is missing, and `credit: distill` needs one, for example `teacher: {kind: server, url: \"http://127.0.0.1:8001\"}`")

// tryTeacher refuses a teacher that cannot return the k most likely token ids at each position.
func tryTeacher(ctx context.Context, model policy.Policy, k int) error {
	if k == 0 {
		return nil // the probe has shown already that the teacher can score a text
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
