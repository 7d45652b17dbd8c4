package notes

import (
	"context"
	"fmt"
	"strings"

	"focus/env"
	"focus/rollout"
)

// Name is the family's name in task ids and configurations.
const Name = "notes"

const system = "Find what is asked in the notes: search a name, read the note, follow it. Then submit."

// Family generates the tasks and is their environment.
type Family struct {
	*env.ToolEnv[state]
	cfg Config
}

// state is computed from the task and never changes.
type state struct{ *corpus }

// MarshalJSON writes an empty object, because the corpus can be made again from
// the task.
func (state) MarshalJSON() ([]byte, error) { return []byte("{}"), nil }

// problem is a task's Meta.
type problem struct {
	Question string `json:"question"`
	Key      string `json:"key"`
}

// truth is a task's Truth.
type truth struct {
	Answer string `json:"answer"`
}

// New checks the configuration and makes the family.
func New(cfg Config) (*Family, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	f := &Family{cfg: cfg.withDefaults()}
	var err error
	f.ToolEnv, err = env.NewToolEnv(env.ToolConfig[state]{
		Name:   Name,
		Tools:  []env.Tool[state]{searchTool(), readTool(), submitTool()},
		Open:   f.open,
		Answer: func(s state, reply string) float64 { return score(s, lastWord(reply)) },
		Nudge:  "Call search, read or submit.",
		Score:  func(state) float64 { return 0 },
		Limits: f.cfg.Limits,
	})
	return f, err
}

// Abilities implements [env.Env].
func (f *Family) Abilities() env.Abilities {
	a := f.ToolEnv.Abilities()
	a.ExpectBranches = nil // no tool changes the state, so a tree need not pay for the check
	a.Task, a.Difficulty = f.Task, func(task rollout.Task) string {
		p, _ := env.MetaOf[problem](task)
		if hops := strings.Count(p.Question, "."); hops > 1 {
			return fmt.Sprintf("%d notes", hops)
		}
		return "1 note"
	}
	return a
}

// Task returns the task of a seed and index.
func (f *Family) Task(seed int64, index int) rollout.Task {
	at := f.cfg.Split.Seed(Name, seed, index, func(at int64) string { return newCorpus(f.cfg, at).key })
	c := newCorpus(f.cfg, at)
	return env.NewTask(Name, seed, index, at, problem{c.question, c.key}, truth{c.answer})
}

// Key names the problem of a task. Tasks with the same key ask for the same
// chain of facts.
func Key(task rollout.Task) (string, error) {
	p, err := env.MetaOf[problem](task)
	return p.Key, err
}

func (f *Family) open(_ context.Context, task rollout.Task) (state, []rollout.Message, error) {
	p, err := env.MetaOf[problem](task)
	if err != nil {
		return state{}, nil, err
	}
	t, err := env.TruthOf[truth](task)
	if err != nil {
		return state{}, nil, err
	}
	c := newCorpus(f.cfg, task.Seed)
	if c.question != p.Question || c.answer != t.Answer {
		return state{}, nil, fmt.Errorf("seed %d asks for %s here and for %s in the task: the task was made with other settings", task.Seed, c.question, p.Question)
	}
	return state{c}, env.Opening(task, system, "Find\n"+c.question), nil
}

// lastWord returns the answer in a text reply.
func lastWord(reply string) string {
	words := strings.Fields(reply)
	if len(words) == 0 {
		return ""
	}
	return words[len(words)-1]
}

func score(s state, answer string) float64 {
	if strings.EqualFold(strings.Trim(answer, " .\n"), s.answer) {
		return 1
	}
	return 0
}
