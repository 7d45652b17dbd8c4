package remote_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/mcp"
	"focus/env/nemogym"
	"focus/env/openenv"
	"focus/env/remote"
	"focus/rollout"
)

// The tests of this file use the real servers in cmd/internal/e2e/worlds/servers. They need the folder
// that its script `install` makes.
const serversKey = "FOCUS_SERVERS"

const scripts = "../../cmd/internal/e2e/worlds/servers"

func interpreter(t *testing.T, name string) string {
	folder := os.Getenv(serversKey)
	if folder == "" {
		t.Skipf("set %s to the folder that cmd/internal/e2e/worlds/servers/install made", serversKey)
	}
	python := filepath.Join(folder, name, "bin", "python")
	if _, err := os.Stat(python); err != nil {
		t.Skipf("%s has no environment %s; cmd/internal/e2e/worlds/servers/install makes it", folder, name)
	}
	return python
}

// serve starts a server and returns its address. The server ends with the test.
func serve(t *testing.T, python, script string, args ...string) string {
	c := exec.Command(interpreter(t, python), append([]string{filepath.Join(scripts, script)}, args...)...)
	c.Env = append(os.Environ(), "GRADIO_ANALYTICS_ENABLED=False", "HF_HUB_DISABLE_TELEMETRY=1", "FASTMCP_CHECK_FOR_UPDATES=off", "OTEL_SDK_DISABLED=true", "WANDB_MODE=disabled", "MLFLOW_DISABLE_TELEMETRY=true", "DO_NOT_TRACK=1")
	var log strings.Builder
	c.Stderr = &log
	out, err := c.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	t.Cleanup(func() {
		_ = c.Process.Kill()
		_ = c.Wait()
		if t.Failed() {
			t.Log(log.String())
		}
	})
	address, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err, "the server ended before it printed its address")
	return strings.TrimSpace(address)
}

func opened(t *testing.T, e env.Env, err error) env.Env {
	require.NoError(t, err)
	require.NoError(t, e.Abilities().Probe(t.Context()))
	return e
}

func call(name, arguments string) rollout.Action {
	return rollout.Calls{Calls: []rollout.ToolCall{{Name: name, Arguments: json.RawMessage(arguments)}}}
}

// transcript plays actions and returns what the model reads, and the last transition.
func transcript(t *testing.T, e env.Env, task rollout.Task, actions ...rollout.Action) ([]string, *rollout.Transition) {
	start, err := e.Reset(t.Context(), task)
	require.NoError(t, err)
	defer func() { require.NoError(t, start.Session.Close()) }()
	var said []string
	var tr *rollout.Transition
	s := start.Session
	for _, a := range actions {
		s, tr, err = e.Step(t.Context(), s, a)
		require.NoError(t, err)
		for _, o := range tr.Observations {
			said = append(said, o.Content)
		}
	}
	return said, tr
}

func TestOpenEnvServer(t *testing.T) {
	url := serve(t, "openenv", "openenv_games.py")
	five := rollout.Task{ID: "five", Meta: json.RawMessage(`{"secret":5,"unknown":1}`)}
	guess := func(t *testing.T) env.Env {
		e, err := openenv.New(openenv.Config{URL: url + "/guess", Exceptions: "show"})
		return opened(t, e, err)
	}
	t.Run("text", func(t *testing.T) {
		said, last := transcript(t, guess(t), five, say("3"), say("nine"), say("9"), say("5"))
		require.Equal(t, []string{
			"higher",
			"error: guess: Input should be a valid integer, unable to parse string as an integer",
			"error: 8 is the largest number", "right",
		}, said)
		require.Equal(t, 1.0, *last.Reward)
		require.True(t, last.Done)
	})
	t.Run("who caused it", func(t *testing.T) {
		conforms(t, url, nil, func(url string, c remote.Config) (*remote.Env, error) {
			return openenv.New(openenv.Config{URL: url + "/sum", Config: c})
		})
	})
	t.Run("a required number", func(t *testing.T) {
		e, err := openenv.New(openenv.Config{URL: url + "/board"})
		said, _ := transcript(t, opened(t, e, err), five, say("2"))
		require.Equal(t, []string{`{"rule":"x < 3 && y","last":2.0}`}, said)
		start, err := e.Reset(t.Context(), five)
		require.NoError(t, err)
		_, _, err = e.Step(t.Context(), start.Session, say("0"))
		require.ErrorContains(t, err, "no answer from the engine")
		require.NoError(t, start.Session.Close())
	})
	t.Run("NaN is no reward", func(t *testing.T) {
		_, last := transcript(t, guess(t), five, say("3"))
		require.Nil(t, last.Reward)
	})
	t.Run("eight rollouts, two sessions", func(t *testing.T) {
		e := guess(t)
		var wg sync.WaitGroup
		errs := make([]error, 8)
		for i := range errs {
			wg.Go(func() {
				start, err := e.Reset(t.Context(), five)
				if err == nil {
					_, _, err = e.Step(t.Context(), start.Session, say("3"))
					_ = start.Session.Close()
				}
				errs[i] = err
			})
		}
		wg.Wait()
		for _, err := range errs {
			require.NoError(t, err)
		}
	})
	t.Run("tools", func(t *testing.T) {
		e, err := openenv.New(openenv.Config{URL: url + "/sum"})
		task := rollout.Task{ID: "t", Messages: []rollout.Message{rollout.User("Add 2 and 3.")}}
		opened(t, e, err)
		said, _ := transcript(t, e, task, call("add", `{"by":2}`), call("add", `{"by":3}`), call("add", `{"by":-1}`))
		require.Equal(t, []string{"2", "5"}, said[:2])
		require.Contains(t, said[2], "by is less than 0")
	})
}

func TestMCPServer(t *testing.T) {
	url := serve(t, "mcp", "mcp_sum.py", "http")
	t.Run("who caused it", func(t *testing.T) {
		conforms(t, url, []string{"outage", "import"}, func(url string, c remote.Config) (*remote.Env, error) {
			return mcp.New(mcp.Config{URL: url + "/mcp", Config: c})
		})
	})
	for name, c := range map[string]func(*testing.T) mcp.Config{
		"stdio": func(t *testing.T) mcp.Config {
			return mcp.Config{Command: []string{interpreter(t, "mcp"), filepath.Join(scripts, "mcp_sum.py")}}
		},
		"http": func(t *testing.T) mcp.Config { return mcp.Config{URL: url + "/mcp"} },
	} {
		t.Run(name, func(t *testing.T) {
			e, err := mcp.New(c(t))
			opened(t, e, err)
			task := rollout.Task{ID: "t", Messages: []rollout.Message{rollout.User("Add 2 and 3.")}}
			for range 2 { // the second session begins at 0 again
				said, _ := transcript(t, e, task, call("add", `{"by":2}`), call("add", `{"by":3}`), call("add", `{"by":-1}`))
				require.Equal(t, []string{"2", "5"}, said[:2])
				require.Contains(t, said[2], "error: ")
			}
		})
	}
}

func TestNeMoGymServer(t *testing.T) {
	url := serve(t, "nemogym", "nemogym_counter.py")
	tools := make([]rollout.ToolSchema, 2)
	for i, s := range []string{"increment_counter", "get_counter_value"} {
		tools[i] = rollout.ToolSchema{Name: s, Parameters: json.RawMessage(`{"type":"object"}`)}
	}
	prompt := []rollout.Message{rollout.User("Add 1.")}
	t.Run("who caused it", func(t *testing.T) {
		conforms(t, url, nil, func(url string, c remote.Config) (*remote.Env, error) {
			return nemogym.New(nemogym.Config{URL: url + "/counter", Config: c})
		})
	})
	for path, name := range map[string]string{"/calendar": "calendar", "/needle": "lc_niah", "/injection": "indirect_prompt_injection"} {
		t.Run(name, func(t *testing.T) { sameRewards(t, url+path, name) })
	}
	t.Run("verify", func(t *testing.T) {
		e, err := nemogym.New(nemogym.Config{URL: url + "/counter"})
		opened(t, e, err)
		for want, reward := range map[int]float64{4: 1, 5: 0} {
			row := fmt.Appendf(nil, `{"responses_create_params":{"input":"Add 1."},"initial_count":3,"expected_count":%d}`, want)
			said, last := transcript(t, e, rollout.Task{ID: "t", Row: row, Messages: prompt, Tools: tools},
				call("increment_counter", `{"count":1}`), call("increment_counter", `{}`), call("get_counter_value", `{}`), say("4"))
			require.Contains(t, said[1], "Field required")
			require.Equal(t, `{"count":4}`, said[2])
			require.Equal(t, reward, *last.Outcome)
		}
	})
	t.Run("steps", func(t *testing.T) {
		e, err := nemogym.New(nemogym.Config{URL: url + "/talk"})
		opened(t, e, err)
		row := json.RawMessage(`{"responses_create_params":{"input":"Paris?"},"follow_ups":["And a landmark?"],"expected_answer":"Eiffel"}`)
		said, last := transcript(t, e, rollout.Task{ID: "t", Row: row, Messages: prompt}, say("Yes."), say("The Eiffel tower."))
		require.Equal(t, []string{"And a landmark?"}, said)
		require.Equal(t, 1.0, *last.Reward)
		require.True(t, last.Done)
	})
}
