package truth

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	// gameSteps is the length of the game.
	gameSteps = 5
	// never is a step that the game does not reach.
	never = 99
	// tasksOfJob are played by each job, groupsOfBatch at a time.
	tasksOfJob    = 12
	groupsOfBatch = 2
)

// game is a variant of testdata/env.py.
type game struct {
	File string
	// FileFrom is the first step that keeps the history in a file. LuckFrom is the first one with a random answer.
	FileFrom, LuckFrom int
}

// branches reports whether a rollout can be continued twice: by a copy, or by playing it again.
func (g game) branches() bool {
	return g.File == "copied.py" || g.FileFrom == never || g.LuckFrom == never
}

// setting is what a seed chooses before the training starts.
type setting struct {
	Search, Context object
	// Sources has one game, or those of a mixture.
	Sources                      []game
	Staleness, Replicas, Workers int
	// Step is the size of a change of the weights.
	Step float64
	// Batch says that `focus run` plays the job, and is killed and resumed.
	Batch bool
	// Terminal says that all sources are played in `env: terminal`.
	Terminal bool
	// Starts says that the tasks bring a solved conversation.
	Starts bool
	// Own says that the tasks search for a success, and start from it in later epochs.
	Own  bool
	Host shortHost
}

// allBranch reports whether each source can be branched. A sandbox always can, because its files are copied.
func (s setting) allBranch() bool {
	return s.Terminal || !slices.ContainsFunc(s.Sources, func(g game) bool { return !g.branches() })
}

func oneOf[T any](rng *rand.Rand, all ...T) T { return all[rng.IntN(len(all))] }

func chooseSetting(rng *rand.Rand) setting {
	// These play whole rollouts first, so a group has rows even if its branches fail.
	searches := []object{
		{"kind": "group", "size": 3},
		{"kind": "tree-grpo", "trees": 2, "nodes": 2},
		{"kind": "treerl", "chains": 2, "places": 1, "branches": 2},
	}
	s := setting{
		Staleness: oneOf(rng, 0, 1, 2), Replicas: oneOf(rng, 2, 2, 3), Workers: oneOf(rng, 0, 0, 0, 1, 2),
		Step: oneOf(rng, 1e-4, 0.03), Batch: rng.IntN(6) == 0,
	}
	for range oneOf(rng, 1, 2) {
		early := func() int { return 1 + rng.IntN(gameSteps-1) }
		g := oneOf(rng, game{"env.py", early(), never}, game{"env.py", never, early()}, game{"env.py", early(), early()}, game{"copied.py", early(), early()})
		if !g.branches() {
			// At the first write, rollouts under way are played again. Up to there the game must repeat itself,
			// or whole groups fail and their tasks rightly do not come.
			g.FileFrom, g.LuckFrom = min(g.FileFrom, g.LuckFrom), max(g.FileFrom, g.LuckFrom)
		}
		s.Sources = append(s.Sources, g)
	}
	if s.allBranch() {
		searches = append(searches,
			object{"kind": "spo-tree", "widths": []int{2, 2}, "segment": 2},
			object{"kind": "vineppo", "chains": 2, "probes": 1, "steps": 2},
			object{"kind": "puct", "simulations": 4},
			object{"kind": "best-first", "size": 3},
			object{"kind": "value-refinement", "roots": 2, "leaves": 4},
		)
	}
	s.Search = oneOf(rng, searches...)
	trigger := object{"kind": "prompt_tokens", "max": 330}
	s.Context = oneOf(rng,
		object{"kind": "append_only"},
		object{"kind": "keep_recent", "keep": 2, "trigger": trigger},
		object{"kind": "summarize", "trigger": trigger, "include_folded_guidance": false, "instruction": "Take notes.", "max_reply_tokens": 32},
	)
	return s
}

// write makes the files of the job in dir, and returns the names of its tasks.
func (s setting) write(t *testing.T, dir, boxes string, seed uint64, replicas []*replica) (tasks []string) {
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata")))
	var urls []string
	for _, r := range replicas {
		urls = append(urls, r.URL)
	}
	job := object{
		"seed": seed, "search": s.Search, "context": s.Context, "agent": object{"max_tokens": 32, "max_steps": 4 * gameSteps},
		"policy": object{"kind": "server", "urls": urls, "tokenizer": replicas[0].first}, "python": object{"workers": 1},
	}
	var mix []object
	for i, g := range s.Sources {
		name := string(rune('x' + i))
		tasks = append(tasks, s.writeTasks(t, dir, name, g)...)
		if !g.branches() {
			job["run"] = object{"give_up_after": -1} // its branches must fail, and are no outage
		}
		from := object{"path": name + ".jsonl"}
		if s.Starts {
			from["start"] = object{"column": "solved", "step": gameSteps - firstStart}
		}
		if s.Own {
			from["epochs"] = ownEpochs
			from["start"] = object{"own": true, "step": gameSteps - firstStart, "pass": 1, "solved_above": ownAbove}
		}
		mix = append(mix, object{"name": name, "tasks": from, "env": g.File})
	}
	if s.Terminal {
		job["parser"] = "letters"
		job["sandbox"] = object{"dir": boxes}
		job["agent"] = object{"max_tokens": 32, "max_steps": gameSteps}
		for _, source := range mix {
			source["env"] = object{"kind": "terminal", "parallel": 16} // also where the memory is small
		}
	}
	if s.Search["kind"] == "rewind" {
		job["reward"] = []string{"env", "blame.py"}
	}
	if len(mix) > 1 {
		job["mix"] = mix
	} else {
		job["tasks"], job["env"] = mix[0]["tasks"], mix[0]["env"]
	}
	writeJSON(t, filepath.Join(dir, "job.yaml"), job)
	if s.Own {
		return slices.Repeat(tasks, ownEpochs)
	}
	return tasks
}

// writeTasks makes the task file of one source, and returns the names of its tasks.
func (s setting) writeTasks(t *testing.T, dir, source string, g game) (tasks []string) {
	var lines []byte
	all := tasksOfJob
	if s.Host.Lacks != "" {
		all /= 2 // only a few rollouts play at once there
	}
	if s.Own {
		all /= 2 // each is played several times
	}
	for n := range all / len(s.Sources) {
		task := fmt.Sprint("Task ", source, n)
		tasks = append(tasks, task)
		row := object{"prompt": task + ".", "steps": gameSteps, "file_from": g.FileFrom, "luck_from": g.LuckFrom}
		if s.Terminal {
			row = shellRow(task+".", g.FileFrom, s.Host)
		}
		if s.Starts {
			row["solved"] = solvedGame()
		}
		line, err := json.Marshal(row)
		require.NoError(t, err)
		lines = append(append(lines, line...), '\n')
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, source+".jsonl"), lines, 0o600))
	return tasks
}
