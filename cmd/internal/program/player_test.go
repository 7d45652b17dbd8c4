package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/program/gateway"
	"focus/env"
	"focus/env/python"
	"focus/env/reply"
	"focus/env/terminal"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/resume/replies"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
)

// rig is a player whose model always says "ok".
type rig struct {
	*Player
	policy *scripted.Policy

	warnings notice.Channel
}

func newRig(t *testing.T, c Config, job Job) *rig {
	g, err := gateway.Listen()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	r := &rig{policy: scripted.New(scripted.Say("ok"))}
	job.Gateway = g
	if job.Agent.Policy == nil {
		job.Agent.Policy = r.policy
	}
	job.Rollouts = NewRolloutQueue()
	job.Warnings = &r.warnings
	if job.Agent.Env == nil {
		job.Agent.Env = reply.Env{}
	}
	require.NoError(t, c.Validate())
	r.Player, err = New(t.Context(), c, job)
	require.NoError(t, err)
	return r
}

func expansion(id rollout.TaskID, row string) agent.Expansion {
	return agent.Expansion{Task: rollout.Task{ID: id, Row: []byte(row), Messages: []rollout.Message{rollout.User("go")}}, Branch: "0"}
}

func (r *rig) end(ctx context.Context, x agent.Expansion) (rollout.State, error) {
	path, err := r.Play(ctx, x)
	return path[len(path)-1].State, err
}

// outsider is a program that takes its rollout from the queue.
type outsider struct {
	requests int
	reward   *float64
	// failure can have the word KEY for the key of the session.
	failure string
}

func ask(t *testing.T, arguments map[string]any) {
	body := strings.NewReader(`{"messages": [{"role": "user", "content": "go"}]}`)
	request, _ := http.NewRequest(http.MethodPost, fmt.Sprint(arguments["base_url"], "/chat/completions"), body)
	request.Header.Set("Authorization", fmt.Sprint("Bearer ", arguments["api_key"]))
	answer, err := http.DefaultClient.Do(request)
	if assert.NoError(t, err) {
		assert.Equal(t, http.StatusOK, answer.StatusCode)
		assert.NoError(t, answer.Body.Close())
	}
}

// play lets the outsider play a rollout.
func (o outsider) play(t *testing.T, r *rig, x agent.Expansion) (rollout.State, error) {
	ctx, cancel := context.WithCancel(t.Context())
	var program sync.WaitGroup
	defer program.Wait()
	defer cancel()
	program.Go(func() {
		arguments, err := r.job.Rollouts.Take(ctx)
		if err != nil {
			return // the log has answered
		}
		for range o.requests {
			ask(t, arguments)
		}
		failure := strings.ReplaceAll(o.failure, "KEY", fmt.Sprint(arguments["api_key"]))
		assert.NoError(t, r.job.Rollouts.End(Ending{ID: fmt.Sprint(arguments["id"]), Reward: o.reward, Error: failure}))
	})
	return r.end(ctx, x)
}

func outcomeOf(s rollout.State) *float64 { return cmp.Or(s.Settled, &rollout.Transition{}).Outcome }

func TestWhoIsBlamedForTheEndOfAProgram(t *testing.T) {
	for _, c := range []struct {
		name       string
		mustReward bool
		program    outsider
		stop       rollout.StopReason
		outcome    *float64
		class      rollout.FailureClass
	}{
		{name: "a reward", program: outsider{1, new(0.5), ""}, stop: rollout.StopAnswered, outcome: new(0.5)},
		{name: "no reward, and the job has one", program: outsider{1, nil, ""}, stop: rollout.StopAnswered},
		{name: "no reward at all", mustReward: true, program: outsider{1, nil, ""}, stop: rollout.StopFailed, class: rollout.FailureInfrastructure},
		{name: "an error after a reply", mustReward: true, program: outsider{1, nil, "bad JSON"}, stop: rollout.StopProgramFailed, outcome: new(0.0), class: rollout.FailureTask},
		{name: "an error and a reward", program: outsider{1, new(0.25), "bad JSON"}, stop: rollout.StopProgramFailed, outcome: new(0.25), class: rollout.FailureTask},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t, Config{}, Job{MustReward: c.mustReward})
			s, err := c.program.play(t, r, expansion("a", ""))
			require.NoError(t, err)
			assert.Equal(t, c.stop, s.Reason())
			assert.Equal(t, c.outcome, outcomeOf(s))
			assert.Equal(t, c.class, cmp.Or(s.Failure, &rollout.Failure{}).Class)
			assert.Equal(t, c.program.failure != "", len(r.warnings.Texts()) == 1, r.warnings.Texts())
		})
	}
}

func TestTheKeyOfASessionReachesNoRow(t *testing.T) {
	s, err := outsider{requests: 1, failure: "401 with KEY"}.play(t, newRig(t, Config{}, Job{}), expansion("a", ""))
	require.NoError(t, err)
	assert.Equal(t, "401 with "+secret.Mask, s.Failure.Detail)
}

func TestASecretOfTheJobReachesNoRow(t *testing.T) {
	r := newRig(t, Config{Command: inBash(t, "ask; echo my-long-password; exit 1")}, Job{})
	s, err := r.end(secret.With(t.Context(), "my-long-password"), expansion("a", ""))
	require.NoError(t, err)
	assert.Equal(t, "exit code 1: "+secret.Mask, s.Failure.Detail)
}

func TestTheWaitForTheModelIsNotTheProgramsTime(t *testing.T) {
	r := newRig(t, Config{}, Job{})
	e := &execution{limit: time.Hour, session: r.job.Gateway.Open(t.Context(), r.Model, expansion("a", ""))}
	arguments, err := r.arguments(e)
	require.NoError(t, err)
	ask(t, arguments)
	_, err = e.session.Finish(rollout.StopAnswered, nil)
	require.NoError(t, err)
	waited := e.session.Waited()
	require.Positive(t, waited)
	assert.Equal(t, time.Hour, e.ownTime(process{used: func() time.Duration { return time.Hour + waited }}))
}

func TestAProgramWithoutARequestGetsNoReward(t *testing.T) {
	crash := outsider{reward: new(1.0), failure: "ImportError"}
	stopsJob := func(r *rig, task rollout.TaskID) bool {
		s, err := crash.play(t, r, expansion(task, ""))
		require.ErrorContains(t, err, "before its first request: ImportError")
		require.False(t, s.Done(), "the job would score a rollout that has ended")
		require.Nil(t, s.Settled)
		return blame.Of(err) == blame.Job
	}
	t.Run("three tasks stop the job", func(t *testing.T) {
		r := newRig(t, Config{}, Job{})
		assert.Equal(t, []bool{false, false, false, true}, []bool{stopsJob(r, "a"), stopsJob(r, "a"), stopsJob(r, "b"), stopsJob(r, "c")})
	})
	t.Run("not after a request", func(t *testing.T) {
		r := newRig(t, Config{}, Job{})
		_, err := outsider{requests: 1}.play(t, r, expansion("good", ""))
		require.NoError(t, err)
		assert.False(t, stopsJob(r, "a") || stopsJob(r, "b") || stopsJob(r, "c"))
	})
	t.Run("not after the request of a program that still runs", func(t *testing.T) {
		r := newRig(t, Config{}, Job{})
		ctx, cancel := context.WithCancel(t.Context())
		var long sync.WaitGroup
		long.Go(func() {
			s, err := r.end(ctx, expansion("long", ""))
			assert.ErrorIs(t, err, context.Canceled)
			assert.False(t, s.Done(), "a rollout that is cancelled has no reward")
		})
		arguments, err := r.job.Rollouts.Take(ctx)
		require.NoError(t, err)
		ask(t, arguments)
		assert.False(t, stopsJob(r, "a") || stopsJob(r, "b") || stopsJob(r, "c"))
		cancel()
		long.Wait()
	})
}

func TestARewardOutOfRangeIsRefused(t *testing.T) {
	q := NewRolloutQueue()
	assert.ErrorContains(t, q.End(Ending{ID: "id", Reward: new(-2 * rollout.MaxReward)}), "is not from")
	assert.ErrorContains(t, q.End(Ending{ID: "id", Reward: new(float64(rollout.MaxReward))}), "the rollout is over")
}

func TestAScoredRolloutIsPlayedOnce(t *testing.T) {
	log, err := replies.Open(t.TempDir(), replies.Header{})
	require.NoError(t, err)
	defer func() { require.NoError(t, log.Close()) }()
	r := newRig(t, Config{}, Job{MustReward: true})
	x := expansion("a", "")
	x.Log = log.Answers(t.Context(), "a", "0")
	steps := 0
	x.Step = func(turns []*rollout.Turn) { steps += len(turns) }

	for _, c := range []struct{ gives, want *float64 }{{nil, nil}, {new(0.5), new(0.5)}, {new(1.0), new(0.5)}} {
		s, err := outsider{requests: 1, reward: c.gives}.play(t, r, x)
		require.NoError(t, err)
		assert.Equal(t, c.want, outcomeOf(s))
	}
	assert.EqualValues(t, 2, r.policy.Calls(), "the failed rollout and the first scored one")
	assert.Equal(t, 3, steps)
	assert.EqualValues(t, 1, log.Counts().Replayed)

	x.Keep = true
	s, err := outsider{requests: 1, reward: new(1.0)}.play(t, r, x)
	require.NoError(t, err)
	assert.Equal(t, new(1.0), outcomeOf(s), "the logged rollout has no branch points")
}

// withTerminal is an environment of a user.
type withTerminal struct {
	env.Env
	ability any
}

func (e withTerminal) Abilities() env.Abilities { return env.Abilities{Terminal: e.ability} }

func TestOnlyTheTerminalGivesAProgramItsSandbox(t *testing.T) {
	own, err := terminal.New(terminal.Config{}, terminal.Job{})
	require.NoError(t, err)
	for _, c := range []struct {
		name     string
		env      env.Env
		refused  bool
		warnings int
	}{
		{name: "the terminal", env: own},
		{name: "a wrapper", env: withTerminal{ability: own.Abilities().Terminal}, warnings: 1},
		{name: "an environment that only says so", env: withTerminal{ability: true}, refused: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			var warnings notice.Channel
			opener, err := terminalOf(Job{Agent: agent.Config{Env: c.env}, Warnings: &warnings})
			assert.Equal(t, c.refused, err != nil, err)
			assert.Equal(t, c.refused, opener == nil)
			assert.Len(t, warnings.All(), c.warnings)
		})
	}
}

func TestAProgramGoesOnOnlyFromItsOwnBranchPoints(t *testing.T) {
	x := expansion("a", "")
	x.From = &rollout.State{}
	_, err := newRig(t, Config{}, Job{}).Play(t.Context(), x)
	assert.Equal(t, blame.Job, blame.Of(err))
}

func TestARolloutWithoutARewardKeepsItsFork(t *testing.T) {
	r := newRig(t, Config{}, Job{MustReward: true})
	var program sync.WaitGroup
	defer program.Wait()
	program.Go(func() {
		arguments, err := r.job.Rollouts.Take(t.Context())
		assert.NoError(t, err)
		for range 4 {
			ask(t, arguments)
		}
		assert.NoError(t, r.job.Rollouts.End(Ending{ID: fmt.Sprint(arguments["id"])}))
	})
	x := expansion("a", "")
	x.Decisions = 2
	path, err := r.Play(t.Context(), x)
	require.NoError(t, err)
	require.Len(t, path, 2)
	assert.Equal(t, []int{2, 4}, []int{path[0].State.Len(), path[1].State.Len()})
	assert.Equal(t, rollout.StopFailed, path[1].State.Reason())
}

// askInBash defines `ask RESULT…`, which sends the conversation in which the model has said "ok" before each result.
const askInBash = `ask() {
	body='{"messages": [{"role": "user", "content": "go"}'
	for result; do body+=', {"role": "assistant", "content": "ok"}, {"role": "user", "content": "'$result'"}'; done
	body+=']}'
	address=${OPENAI_BASE_URL#http://}
	host=${address%%/*}
	exec 3<>"/dev/tcp/${host/://}"
	printf 'POST %s/chat/completions HTTP/1.0\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%s' "${address#$host}" "$OPENAI_API_KEY" ${#body} "$body" >&3
	while read -r _ <&3; do :; done
}
`

func inBash(t *testing.T, script string, more ...string) []string {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("needs bash")
	}
	return append([]string{"bash", "-c", askInBash + script, "agent"}, more...)
}

func TestACommandOnTheHost(t *testing.T) {
	t.Setenv("GIVEN", "yes")
	t.Setenv("WITHHELD", "no")
	for _, c := range []struct {
		name, script string
		args         []string
		stop         rollout.StopReason
		detail, err  string
	}{
		{name: "ends well", script: "ask", stop: rollout.StopAnswered},
		{name: "fails after a reply", script: "ask; echo one; echo two >&2; exit 3", stop: rollout.StopProgramFailed, detail: "exit code 3: two\none\ntwo"},
		{name: "reaches the limit of steps", script: "ask; ask 1; ask 1 2; sleep 1000", stop: rollout.StopMaxSteps},
		{name: "is killed from outside", script: "ask; kill -9 $$", err: "killed from outside"},
		{name: "never asks", script: "true", err: "OPENAI_BASE_URL"},
		{name: "reads the prompt", script: `ask; echo "$(cat) $GIVEN$WITHHELD"; exit 1`, stop: rollout.StopProgramFailed, detail: "exit code 1: go yes"},
		{
			name: "has placeholders", script: `ask; echo "[$(cat)] $1 $(cat "$2")"; exit 1`, args: []string{"--say={prompt}", "{task}"},
			stop: rollout.StopProgramFailed, detail: `exit code 1: [] --say=go {"level":3,"messages":[{"role":"user","content":"go"}]}`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t, Config{Command: inBash(t, c.script, c.args...), Variables: []string{"GIVEN"}}, Job{Agent: agent.Config{MaxSteps: 2}})
			s, err := r.end(t.Context(), expansion("a", `{"answer": 7, "level": 3}`))
			assert.Nil(t, s.Settled, "only the rewards of the job score a command")
			if c.err != "" {
				require.ErrorContains(t, err, c.err)
				assert.False(t, s.Done())
				assert.Nil(t, s.Failure)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, c.stop, s.Reason())
			if c.detail != "" {
				assert.Equal(t, c.detail, s.Failure.Detail)
			}
		})
	}
}

func TestAProgramThatTakesTooLongIsScoredZero(t *testing.T) {
	r := newRig(t, Config{}, Job{})
	e := &execution{limit: time.Millisecond, session: r.job.Gateway.Open(t.Context(), r.Model, expansion("a", ""))}
	arguments, err := r.arguments(e)
	require.NoError(t, err)
	ask(t, arguments)
	go func() { _, _ = r.job.Rollouts.Take(t.Context()) }() // and never ends it

	end := r.run(t.Context(), e)
	s, err := e.session.Finish(end.stopReason(e))
	require.NoError(t, err)
	s, err = r.score(t.Context(), e, s, end)
	require.NoError(t, err)
	assert.Equal(t, rollout.StopTimeLimit, s.Reason())
	assert.Contains(t, s.Failure.Detail, "player.timeout")
	assert.Equal(t, new(0.0), outcomeOf(s))
}

func TestAFunction(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	file := filepath.Join(t.TempDir(), "agent.py")
	require.NoError(t, os.WriteFile(file, []byte(`
import json, urllib.request

async def play(row, messages, base_url, api_key):
    request = urllib.request.Request(base_url + "/chat/completions", json.dumps({"messages": messages}).encode(), {"Authorization": "Bearer " + api_key})
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).read()
    return eval(row["returns"])
`), 0o600))
	host := python.New(python.Config{Workers: 1})
	defer func() { require.NoError(t, host.Close()) }()
	r := newRig(t, Config{Path: file}, Job{Python: host, MustReward: true})
	returning := func(code string) (rollout.State, error) {
		return r.end(t.Context(), expansion("a", fmt.Sprintf(`{"returns": %q}`, code)))
	}

	s, err := returning("{'score': 0.5, 'mistake_turn': 0, 'output': 42, 'acc': True}")
	require.NoError(t, err)
	assert.Equal(t, &rollout.Transition{Done: true, Outcome: new(0.5), MistakeTurn: new(0), Metrics: rollout.Metrics{"acc": 1}}, s.Settled)

	s, err = returning("1 / 0")
	require.NoError(t, err)
	assert.Equal(t, rollout.StopProgramFailed, s.Reason())
	assert.Equal(t, new(0.0), outcomeOf(s))

	s, err = returning("1e300")
	require.NoError(t, err)
	assert.Equal(t, rollout.StopFailed, s.Reason())
	assert.Nil(t, s.Settled)

	s, err = returning("__import__('os').kill(__import__('os').getpid(), 9)")
	_, ofPython := errors.AsType[*python.Error](err)
	require.True(t, ofPython, "a worker that dies is no mistake of the model: %v", err)
	assert.Nil(t, s.Settled)
}
