package jobs

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/env"
	"focus/env/calculator"
	"focus/env/reward"
	"focus/internal/batch/rundir"
	"focus/internal/testkit/slowtest"
	"focus/search"
)

// resumeAs stores the job run as a run that has just begun, and resumes it with the job now.
func resumeAs(t *testing.T, r *cmd.Registry, run, now string, set ...string) error {
	t.Helper()
	first, err := job.Parse(r, "job.yaml", []byte(run), nil)
	require.NoError(t, err)
	second, err := job.Parse(r, "job.yaml", []byte(now), set)
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, rundir.File{Rules: rundir.Rules, Config: first.JSON}.Write(nil, dir))
	_, err = second.Resume(dir)
	return err
}

type roundsConfig struct {
	Rounds int `yaml:"rounds" doc:"How many rounds are played. Default 3."`
}

// withOwnKinds adds kinds that have other defaults than those of focus.
func withOwnKinds() *cmd.Registry {
	r := cmd.Builtin()
	cmd.RegisterEnv(r, "long", "", func(roundsConfig) (env.Env, error) {
		e, err := calculator.New(calculator.Config{})
		return stating{e, func(can *env.Abilities) { can.MaxSteps = 30 }}, err
	})
	cmd.RegisterReward(r, "essay", "", func(none) (reward.Reward, error) {
		essay := reward.Env()
		essay.MaxTokens = 2000
		return essay, nil
	})
	cmd.RegisterStrategy(r, "eager", "", func(none) (search.Strategy, error) {
		s := search.Group{Size: 2}.Strategy()
		s.Order = search.Arrival
		return s, nil
	})
	return r
}

// stating is an environment with other abilities.
type stating struct {
	env.Env
	change func(*env.Abilities)
}

func (e stating) Abilities() env.Abilities {
	can := e.Env.Abilities()
	e.change(&can)
	return can
}

func TestResumeComparesTheValuesInUse(t *testing.T) {
	slowtest.Mark(t)
	const (
		terminal = "env: terminal"
		mix      = "mix: [{name: a, env: terminal}, {name: b, reward: tests}, {name: c, env: calculator}]"
	)
	r := withOwnKinds()
	for _, c := range []struct {
		name, job, set string
		same           bool
	}{
		{"terminal with 17 steps", terminal, "agent.max_steps=17", false},
		{"terminal with its steps", terminal, "agent.max_steps=500", true},
		{"terminal with a limit of tokens", terminal, "agent.max_tokens=4096", false},
		{"less memory for a sandbox", terminal, "sandbox.memory_mb=128", false},
		{"less disk for a sandbox", terminal, "sandbox.disk_mb=1", false},
		{"fewer processes for a sandbox", terminal, "sandbox.processes=32", false},
		{"the usual memory of a sandbox", terminal, "sandbox.memory_mb=4096", true},
		{"downloads for the tests", terminal, "sandbox.downloads=tests", false},
		{"no downloads", terminal, "sandbox.downloads=none", true},
		{"a list of hosts", terminal + "\nsandbox: {downloads: all}", "sandbox.hosts=[example.org]", false},
		{"another folder for sandboxes", terminal, "sandbox.dir=/scratch", true},
		{"another cache for images", terminal, "sandbox.cache_gb=5", true},
		{"tests with a limit of tokens", "reward: [exact, tests]", "agent.max_tokens=4096", false},
		{"tests with the usual steps", "reward: tests", "agent.max_steps=500", true},
		{"calculator with 50 steps", "env: calculator", "agent.max_steps=50", false},
		{"a terminal source with its steps", mix, "mix.0.agent.max_steps=500", true},
		{"a terminal source with 16 steps", mix, "mix.0.agent.max_steps=16", false},
		{"a source with tests and 512 tokens", mix, "mix.1.agent.max_tokens=512", false},
		{"a plain source with 512 tokens", mix, "mix.2.agent.max_tokens=512", false},
		{"a limit of bad folds", "env: calculator", "agent.max_fold_failures=1", false},
		{"a source with one epoch", mix, "mix.2.tasks.epochs=1", true},
		{"16 steps for all sources", mix, "agent.max_steps=16", false},
		{"50 steps for all sources", mix, "agent.max_steps=50", false},
		{"a user's environment with its steps", "env: long", "agent.max_steps=30", true},
		{"a user's environment with 16 steps", "env: long", "agent.max_steps=16", false},
		{"a user's reward with its tokens", "reward: essay", "agent.max_tokens=2000", true},
		{"a user's reward with 512 tokens", "reward: essay", "agent.max_tokens=512", false},
		{"a default that only a description states", "env: long", "env.rounds=3", false},
		{"a user's strategy with its order", "env: calculator\nsearch: eager", "search.order=arrival", true},
		{"a user's strategy with the usual order", "env: calculator\nsearch: eager", "search.order=tickets", false},
		{"a default that depends on another key", "env: {kind: calculator, min_ops: 3}", "env.max_ops=4", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			without := "policy: tinylm\n" + c.job
			with, err := job.Parse(r, "job.yaml", []byte(without), []string{c.set})
			require.NoError(t, err)
			added := resumeAs(t, r, without, string(with.JSON))
			removed := resumeAs(t, r, string(with.JSON), without)
			for _, err := range []error{added, removed} {
				if c.same {
					require.NoError(t, err)
				} else {
					key, _, _ := strings.Cut(c.set, "=")
					require.ErrorContains(t, err, key[strings.LastIndex(key, ".")+1:]+" was ")
				}
			}
		})
	}
}

func TestResumeRefusesALimitWhoseDefaultIsNotKnown(t *testing.T) {
	r := cmd.Builtin()
	cmd.RegisterReward(r, "absent", "", func(none) (reward.Reward, error) { return reward.Reward{}, context.DeadlineExceeded })
	const text = "{policy: tinylm, reward: absent}"
	require.ErrorContains(t, resumeAs(t, r, text, text, "agent.max_tokens=512"), "agent.max_tokens was not set and is now 512")
}

// schemaNode is the part of a JSON schema that leads to keys and their descriptions.
type schemaNode struct {
	Description string
	Const       string
	Properties  map[string]schemaNode
	AnyOf       []schemaNode
}

// statedDefault matches a description that gives one value as the default.
var statedDefault = regexp.MustCompile(`\bDefault(?: ([^\s(\[]+?)|: (\d\S*?))(?:[.:](?:\s|$)|, \D)`)

// eachStatedDefault calls use for each key below n with such a description. kinds choose the kinds of the sections above the key.
func eachStatedDefault(n schemaNode, path string, kinds []string, use func(kinds []string, key, value string)) {
	for _, option := range n.AnyOf {
		if kind := option.Properties["kind"].Const; kind != "" {
			eachStatedDefault(option, path, append(slices.Clip(kinds), path+"="+kind), use)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(n.Properties)) {
		below, key := n.Properties[name], strings.TrimPrefix(path+"."+name, ".")
		if m := statedDefault.FindStringSubmatch(below.Description); m != nil && name != "kind" {
			use(kinds, key, strings.NewReplacer(",", "", "−", "-").Replace(m[1]+m[2]))
		}
		eachStatedDefault(below, key, kinds, use)
	}
}

// This holds the docs against the code: a key that is written with the default of its description changes nothing.
func TestDescriptionsStateTheRealDefaults(t *testing.T) {
	slowtest.Mark(t)
	const chat = "url: 'http://127.0.0.1:1/v1', model: m"
	// required has the keys without which a kind is refused.
	required := map[string]string{
		"env=python": "path: a.py", "env=openenv": "url: 'http://127.0.0.1:1'", "env=nemogym": "url: 'http://127.0.0.1:1'", "env=mcp": "command: [a]",
		"reward=python": "path: a.py", "reward=regex": "pattern: a", "reward=command": "command: [a]", "reward=http": "url: 'http://127.0.0.1:1'",
		"reward=judge": chat + ", rubric: a", "search=rewind": "judge: {" + chat + "}", "credit=combine": "terms: [{method: td}]",
		"credit=mistake": "judge: {" + chat + "}", "value=python": "path: a.py",
		"policy=server": "url: 'http://127.0.0.1:1'", "policy=vllm": chat + ", tokenizer: a", "policy=openai": chat, "value=http": "url: 'http://127.0.0.1:1'",
		"context=summarize": "sampling: {}", "context=prefix_summary": "sampling: {}", "context=segments": "tokens: 8", "player=program": "path: a.py",
	}
	r := cmd.Builtin()
	var schema schemaNode
	require.NoError(t, json.Unmarshal([]byte(allPrinted(t, "schema")), &schema))
	// A teacher has the keys of a policy, and the other sections may change in a resumed run.
	for _, section := range []string{"teacher", "output", "run", "sandbox", "python"} {
		delete(schema.Properties, section)
	}
	tried := map[string]bool{}
	eachStatedDefault(schema, "", nil, func(kinds []string, key, value string) {
		// All strategies, all estimators and several environments share keys. Once is enough for those.
		if tried[key+value] || value == "0" {
			return
		}
		tried[key+value] = true
		var set []string
		if strings.HasPrefix(key, "tasks.start.") {
			set = append(set, "env=calculator", "tasks.start.column=demo")
		}
		for _, choice := range kinds {
			section, kind, _ := strings.Cut(choice, "=")
			set = append(set, fmt.Sprintf("%s={kind: %s, %s}", section, kind, required[choice]))
		}
		t.Run(strings.Join(append(kinds, key), " "), func(t *testing.T) {
			without, err := job.Parse(r, "job.yaml", []byte("{policy: tinylm, reward: exact}"), set)
			require.NoError(t, err)
			require.NoError(t, resumeAs(t, r, string(without.JSON), string(without.JSON), key+"="+value), "the description says %s", value)
		})
	})
	require.Greater(t, len(tried), 100)
}
