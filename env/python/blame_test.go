package python

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/internal/blametest"
	"focus/env/reward"
	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

func TestWhoCausedIt(t *testing.T) {
	slowtest.Mark(t)
	const path = "testdata/words.py"
	for _, c := range []struct {
		name string
		cfg  EnvConfig
	}{
		{"plain tool", EnvConfig{Path: path, Name: "Blocks"}},
		{"async tool", EnvConfig{Path: path, Name: "Awaits"}},
		{"threads tool", EnvConfig{Path: path, Name: "Blocks", Threads: 64}},
	} {
		t.Run(c.name, func(t *testing.T) {
			blametest.Env(t, blametest.Kind[env.Env]{New: func(t *testing.T, limit time.Duration) (env.Env, func()) {
				return open(t, newHost(t, 1, limit), c.cfg), nil
			}})
		})
	}
	for _, c := range []struct {
		name string
		cfg  RewardConfig
	}{
		{"plain reward", RewardConfig{Path: path, Name: "blocks"}},
		{"batch reward", RewardConfig{Path: path, Name: "batch"}},
		{"async reward", RewardConfig{Path: path, Name: "awaits"}},
		{"threads reward", RewardConfig{Path: path, Name: "blocks", Threads: 64}},
	} {
		t.Run(c.name, func(t *testing.T) {
			blametest.Reward(t, blametest.Kind[reward.Reward]{New: func(t *testing.T, limit time.Duration) (reward.Reward, func()) {
				return loadWith(t, newHost(t, 1, limit), c.cfg), nil
			}})
		})
	}
}

func loadWith(t testing.TB, h *Host, c RewardConfig) reward.Reward {
	t.Helper()
	r, err := h.Reward(t.Context(), c)
	require.NoError(t, err)
	return r
}

// results returns the value of each score, or the verdict of its failure.
func results(t testing.TB, scores []reward.Score) (out []any) {
	for _, s := range scores {
		if s.Failure == nil {
			out = append(out, *s.Value)
			continue
		}
		t.Log(s.Failure.Detail)
		out = append(out, blame.Of(s.Failure))
	}
	return out
}

// playOne plays one action in a new session.
func playOne(t testing.TB, w *World, a rollout.Action) (*rollout.Transition, error) {
	start, err := w.Reset(t.Context(), boxTask(0))
	if err != nil {
		return nil, err
	}
	defer func() { assert.NoError(t, start.Session.Close()) }()
	_, tr, err := w.Step(t.Context(), start.Session, a)
	return tr, err
}

func TestVerdictOfAnException(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	for _, c := range []struct {
		code  string
		types Outages
		want  blame.Verdict
	}{
		{"raise type('Down', (ConnectionError,), {})", Outages{}, blame.Outage},
		{"raise ValueError from ConnectionResetError()", Outages{}, blame.Outage},
		{"try: raise ConnectionError\n    except OSError: raise KeyError", Outages{}, blame.Outage},
		{"try: raise ConnectionError\n    except OSError: raise KeyError from None", Outages{}, blame.Policy},
		{"raise TimeoutError", Outages{}, blame.Policy},
		{"import multiprocessing\n    with multiprocessing.Pool(1) as pool: pool.apply(exec, ['import socket; a, b = socket.socketpair(); a.settimeout(0.001); a.makefile().read()'])", Outages{}, blame.Outage},
		{"raise KeyError", Outages{Add: []string{"LookupError"}}, blame.Outage},
		{"import queue; raise queue.Full", Outages{Add: []string{"queue.Full"}}, blame.Outage},
		{"raise ConnectionRefusedError", Outages{Remove: []string{"ConnectionError"}}, blame.Policy},
		{"raise KeyError from ConnectionError()", Outages{Remove: []string{"KeyError"}}, blame.Policy},
		{"raise OSError(28, 'No space left on device')", Outages{}, blame.Outage},
		{"subprocess.run(['absent_program', response])", Outages{}, blame.Job},
		{"subprocess.check_output(['/opt/absent/bin/lean', '-q', '-'])", Outages{}, blame.Job},
		{"subprocess.run([*GRADER, response])", Outages{}, blame.Job},
		{"subprocess.run([response])", Outages{}, blame.Policy},
		{"subprocess.run(['./a.out'])", Outages{}, blame.Policy},
		{"subprocess.run(['sh'], cwd='build')", Outages{}, blame.Policy},
		{"open('answer')", Outages{}, blame.Policy},
		{`exec("subprocess.run(['absent_program'])")`, Outages{}, blame.Policy},
		{"import absent_package", Outages{}, blame.Job},
		{"from os import absent_name", Outages{}, blame.Job},
		{"raise ImportError('install the grader')", Outages{}, blame.Job},
		{"importlib.import_module('absent_package.inner')", Outages{}, blame.Job},
		{"importlib.import_module(response)", Outages{}, blame.Policy},
		{"try: import absent_package\n    except ImportError: int(response)", Outages{}, blame.Policy},
		{"try: import absent_package\n    except ImportError: raise RuntimeError", Outages{}, blame.Job},
		{"import multiprocessing\n    with multiprocessing.Pool(1) as pool: pool.apply(exec, ['import ' + response])", Outages{}, blame.Policy},
		{"exec('import socket; raise socket.gaierror')", Outages{}, blame.Policy},
		{"exec('import ' + response)", Outages{}, blame.Policy},
		{"made = {}; exec('def f(): import ' + response, made); made['f']()", Outages{}, blame.Policy},
	} {
		path := file(t, "score.py", "import importlib, subprocess\nGRADER = ['absent_program']\ndef reward(response):\n    "+c.code+"\n    return 1\n")
		r := loadWith(t, h, RewardConfig{Path: path, Outages: c.types})
		assert.Equal(t, []any{c.want}, results(t, r.Score(t.Context(), samples("invented"))), c.code)
	}
	for _, name := range []string{"ConectionError", "queue.Ful", "absent_package.Error", "os.path", ""} {
		_, err := h.Reward(t.Context(), RewardConfig{Path: "testdata/words.py", Name: "blocks", Outages: Outages{Add: []string{name}}})
		assert.ErrorContains(t, err, "outages.add: "+name)
	}
}

const fetching = `class Web:
    def reset(self, service="", hint="", link="", **row):
        self.service = service
        self.link = link[::-1]
        return hint[::-1]  # so that the row does not have the address
    def connect(self, url: str) -> str:
        """Reads a page, with an error that names the address as requests does."""
        raise ConnectionError(f"cannot connect to {self.service or url}")
    def search(self) -> str:
        """Searches."""
        return self.link
    def get_reward(self): return 0
`

func TestWhoChoseTheAddress(t *testing.T) {
	t.Parallel()
	w := open(t, newHost(t, 1, time.Minute), EnvConfig{Path: file(t, "env.py", fetching)})
	const connect = `{"url": "http://shop.test:81/a"}`
	for _, c := range []struct {
		name, row, prompt string
		want              blame.Verdict
	}{
		{"the model invents it", `{}`, "Play.", blame.Policy},
		{"the tool asks its own service", `{"service": "http://proxy.test:81"}`, "Play.", blame.Outage},
		{"the prompt has it", `{}`, "Look at http://shop.test:81.", blame.Outage},
		{"the row has it", `{"site": "http://shop.test:81"}`, "Play.", blame.Outage},
		{"a search has given it", `{"link": "a/18:tset.pohs//:ptth"}`, "Play.", blame.Outage},
		{"the first observation has it", `{"hint": "18:tset.pohs "}`, "Play.", blame.Outage},
	} {
		start, err := w.Reset(t.Context(), rollout.Task{Row: []byte(c.row), Messages: []rollout.Message{rollout.User(c.prompt)}})
		require.NoError(t, err)
		// The second try has read the address in the error of the first.
		_, tr, err := w.Step(t.Context(), start.Session, calls("search", `{}`, "connect", connect, "connect", connect))
		if err == nil {
			err = tr.Failure
		}
		assert.Equal(t, c.want, blame.Of(err), "%s: %v", c.name, err)
		require.NoError(t, start.Session.Close())
	}
}

func TestErrorsOfAnEnvironment(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	require.Empty(t, newWarnings(h))
	for _, method := range []string{"get_reward(self)", "step(self, reply) -> tuple[str, float, bool]"} {
		w := open(t, h, EnvConfig{OnError: "zero", Path: file(t, "env.py", "class E:\n    def reset(self, goal): pass\n    def "+method+": raise ConnectionError\n")})
		_, err := playOne(t, w, rollout.Text{Content: "4"})
		assert.Equal(t, blame.Outage, blame.Of(err), method)
	}
	w := open(t, h, EnvConfig{Path: "testdata/words.py", Name: "Blocks"})
	for _, word := range []string{"mistake", "mistake", "outage"} {
		_, err := playOne(t, w, calls("work", `{"do":"`+word+`"}`))
		assert.Equal(t, word == "outage", err != nil, "%s: %v", word, err)
	}
	assert.Regexp(t, `^.* outages.add.*words.py:14: ValueError: no such city"$`, strings.Join(newWarnings(h), "\n"))
}

func TestEachTypeOfErrorIsAWarning(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	require.Empty(t, newWarnings(h))
	w := open(t, h, EnvConfig{OnError: "zero", Path: file(t, "env.py", `class E:
    tools = ["work"]
    def reset(self, goal): pass
    def work(self, do: str): return 1 / int(do)
    def get_reward(self): raise KeyError
`)})
	r := load(t, h, "def reward(response): return 1 / int(response)")
	words := []string{"a", "b", "0", "0"}
	const both = `^.*ValueError.*'a'"\n.*ZeroDivisionError.*$`
	for _, word := range words {
		_, err := playOne(t, w, calls("work", `{"do":"`+word+`"}`))
		require.NoError(t, err)
	}
	assert.Regexp(t, both, strings.Join(newWarnings(h), "\n"))
	r.Score(t.Context(), samples(words...))
	assert.Regexp(t, both, strings.Join(newWarnings(h), "\n"))

	start, err := w.Reset(t.Context(), boxTask(0))
	require.NoError(t, err)
	score, err := w.Abilities().Score(t.Context(), start.Session)
	require.NoError(t, err)
	assert.Equal(t, new(0.0), score)
	assert.Regexp(t, `^.*on_error: zero.*env.py:5: KeyError\nTraceback`, strings.Join(newWarnings(h), "\n"))
}

func TestTimeLimitCannotBeCaught(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 1, 50*time.Millisecond)
	for _, code := range []string{
		"def reward(response):\n    try: time.sleep(60)\n    except: return 0",
		"def reward(response):\n    try: time.sleep(60)\n    except: raise ConnectionError\n    return 1",
		"async def reward(response):\n    try: time.sleep(60)\n    finally: return 0",
		"async def reward(response):\n    try: await asyncio.sleep(60)\n    except: return 0",
	} {
		got := load(t, h, "import asyncio, time\n"+code).Score(t.Context(), samples("4"))[0]
		require.NotNil(t, got.Failure, code)
		assert.Equal(t, reward.CauseTimeLimit, got.Failure.Cause, code)
	}
}

func TestOneErrorInAGroup(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := sharedHost(t)
	for _, c := range []struct {
		name, result string
		want         []any
	}{
		{"the others are ranked again", "[sorted(ns).index(n) for n in ns]", []any{1.0, blame.Policy, 0.0}},
		{"the function needs several samples", "[n / (len(ns) - 1) for n in ns]", []any{blame.Refused, blame.Policy, blame.Refused}},
		{"the others fail together", "[1]", []any{blame.Refused, blame.Policy, blame.Refused}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := load(t, h, "def reward(completions):\n    ns = [int(c[0]['content']) for c in completions]\n    return "+c.result)
			assert.Equal(t, c.want, results(t, r.Score(t.Context(), samples("5", "four", "4"))))
		})
	}
}
