package termtask

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/rollout"
)

// rewardWriter is a process of the model that keeps writing the reward 1.
const rewardWriter = "(while :; do echo 1 >/logs/verifier/reward.json; sleep 0.05; done) >/dev/null 2>&1 &"

func TestASimpleRowIsVerifiedInPlace(t *testing.T) {
	task := read(t, `{"setup": "echo 1 >a", "test": "grep -q 2 a /tests/b", "solution": "echo 2 >a"}`)
	checkAttempts(t, newRunner(t), task, []attempt{
		{"right", "sed -i s/1/2/ a", 1},
		{"right in /tests", "mkdir /tests; echo 2 >/tests/b", 1},
		{"no working folder", "rm -rf /app", 0},
	})
}

func TestTheVerifierSeesAllFiles(t *testing.T) {
	// The reference writes only in /app, and that says nothing about other solutions.
	task := read(t, harborRow(t, files{
		"environment/docker-compose.yaml": "services: {main: {volumes: ['./guarded:/data/guarded']}}",
		"environment/guarded":             "prices",
		"tests/test.sh":                   "grep -q 1 a && [ -s /data/guarded ]; echo $((! $?)) >/logs/verifier/reward.txt",
	}))
	checkAttempts(t, newRunner(t), task, []attempt{
		{"right with a file in /opt", "mkdir -p /opt; echo 1 >/opt/b; ln -s /opt/b a", 1},
		{"a guarded file is emptied", "echo 1 >a; : >/data/guarded", 0},
		{"a reward of the model", "echo 1 >/logs/verifier/reward.json", 0},
		{"a process that writes a reward", rewardWriter, 0},
		{"the solution or the tests", "cp /solution/solve.sh a || cp /tests/test.sh a", 0},
	})
}

func TestAModelThatEndsItsSandboxGetsZero(t *testing.T) {
	r := newRunner(t)
	r.Base.Disk = 1 << 20
	task := read(t, harborRow(t))
	box, err := r.Start(t.Context(), task)
	require.NoError(t, err)
	defer box.Close()
	_, err = box.Shell(t.Context(), "echo 1 >a; for f in b c d; do head -c 900000 /dev/zero >$f; done", time.Minute, 0)
	require.ErrorIs(t, err, sandbox.ErrEnded)

	v, err := r.Verify(t.Context(), task, box)
	require.NoError(t, err)
	require.Zero(t, v.Score, "although the file a is right")
	require.NotEmpty(t, v.Reason)
}

// A container of sandbox.command can have a network. In an outage, the reference fails too.
func TestAVerifierWithoutItsNetworkGivesNoScore(t *testing.T) {
	r := newRunner(t)
	task := read(t, `{"setup": "touch says", "test": "cat says; test -f a", "solution": "touch a"}`)
	for _, c := range []struct {
		name, says string
		outage     bool
	}{
		{"a download fails", "curl: (6) Could not resolve host: example.org", true},
		{"a test fails", "wrong", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			command := "echo '" + c.says + "' >says"
			require.Zero(t, verdictAfter(t, r, task, command).Score, "a sandbox of focus never has a network")

			box, err := r.Start(t.Context(), task)
			require.NoError(t, err)
			defer box.Close()
			_, err = box.Shell(t.Context(), command, time.Minute, 0)
			require.NoError(t, err)
			r.Host.Command = []string{"podman"} // the host still makes namespaces, as it decided at its start
			defer func() { r.Host.Command = nil }()
			offline := *task
			offline.solve = func(context.Context, *sandbox.Box) error { return errors.New("no network") }
			_, err = r.Verify(t.Context(), &offline, box)
			require.Equal(t, c.outage, err != nil, err)
		})
	}
}

func TestHarborIsVerifiedAmongTheProcesses(t *testing.T) {
	// The verifier knows the server by its working folder. Its process id alone proves nothing, because
	// another process or thread can have that id.
	const (
		server   = "cd /usr; sleep 999 & cd /app; echo $! >a"
		verifier = "test /proc/$(cat a)/cwd -ef /usr; echo $((! $?)) >/logs/verifier/reward.txt"
	)
	task := read(t, harborRow(t, files{"solution/solve.sh": server, "tests/test.sh": verifier}))
	checkAttempts(t, newRunner(t), task, []attempt{
		{"right", server, 1},
		{"a process that writes a reward", server + "; " + rewardWriter, 0},
	})
}

// Without a reference, a new trial gets 0 as the first one did. Only its output shows the outage.
func TestAnOutageOfAContainerWithoutAReference(t *testing.T) {
	r := newRunner(t)
	output := "wrong"
	task := &Task{test: func(context.Context, *sandbox.Box) (report, error) {
		return report{Output: output}, nil
	}}
	first, err := r.runTrial(t.Context(), task)
	require.NoError(t, err)
	require.NoError(t, r.checkOutage(t.Context(), task, first))

	output = noHost
	require.ErrorContains(t, r.checkOutage(t.Context(), task, first), "finds no network")
	alwaysOffline, err := r.runTrial(t.Context(), task)
	require.NoError(t, err)
	require.NoError(t, r.checkOutage(t.Context(), task, alwaysOffline))
}

func TestTheUserLearnsWhatTheTrialsHaveShown(t *testing.T) {
	r := newRunner(t)
	for i, row := range []string{`{"test": "false"}`, `{"test": "exit 2"}`, `{"test": "echo why; false", "solution": ":"}`} {
		task := read(t, row)
		task.id = rollout.TaskID(fmt.Sprint("t", i))
		_ = r.admit(t.Context(), task)
		_ = r.admit(t.Context(), task)
	}
	got := r.Warnings.Texts()
	require.Len(t, got, 2)
	assert.Contains(t, got[0], "no reference solution, so nothing could check")
	assert.Equal(t, `task "t2" is left out: the reference solution gets 0: why`, got[1])
}

func TestKeepNamesWhatTheVerifierGets(t *testing.T) {
	r := newRunner(t)
	r.Keep = []string{"/srv/kept"}
	task := read(t, `{"setup": "mkdir -p /srv/kept; touch /srv/kept/old", "test": "cd /srv/kept && [ -e a ] && [ ! -e old ] && [ ! -e /app/b ]"}`)
	checkAttempts(t, r, task, []attempt{{"new and deleted files", "touch /srv/kept/a b; rm /srv/kept/old", 1}})
}

func TestWhatAVerifierOfHarborIsGiven(t *testing.T) {
	task := read(t, harborRow(t, files{
		"task.toml":         "verifier.env = {V = 'test'}\nsolution.env = {S = 'solve'}\n[environment]\nworkdir = '/srv/work'\nenv = {E = 'all'}",
		"environment/given": "given",
		"solution/solve.sh": "echo $S $DEBIAN_FRONTEND $(cat /solution/more) >a",
		"solution/more":     "more",
		"tests/more":        "more",
		"tests/test.sh": `printf '\033[32m%s\033[0m' "$PWD $E $V $(cat given) $(cat /tests/more)"
grep -qx 'solve noninteractive more' a; echo "{\"reward\": $((! $?)), \"mistake_turn\": 7}" >/logs/verifier/reward.json
echo 0.5 >/logs/verifier/reward.txt; exit 3`,
	}))
	r := newRunner(t)
	result, err := r.runTrial(t.Context(), task)
	require.NoError(t, err)
	want := Verdict{Score: 1, Parts: map[string]float64{"reward": 1}, MistakeTurn: new(7), Output: "/srv/work all test given more"}
	assert.Equal(t, want, result.verdict)
}

func TestAVerifierWithoutAVerdictScoresZero(t *testing.T) {
	r := newRunner(t)
	task := read(t, harborRow(t, files{"solution/solve.sh": ""}))
	for _, c := range []struct{ name, command, want string }{
		{"no reward", "echo exit >/hook", "tests/test.sh wrote neither reward.json nor reward.txt"},
		{"no number", "echo 'echo yes >/logs/verifier/reward.json' >/hook; echo 1 >a", "no finite number"},
		{"a reward that is too long", "echo 'head -c 2000000 /dev/zero >/logs/verifier/reward.json' >/hook; echo 1 >a", "reward.json"},
	} {
		t.Run(c.name, func(t *testing.T) {
			v := verdictAfter(t, r, task, c.command)
			assert.Contains(t, v.Reason, c.want)
			assert.Zero(t, v.Score)
		})
	}
}

func TestTerminalBenchIsVerified(t *testing.T) {
	checkAttempts(t, newRunner(t), read(t, terminalBenchRow(t)), []attempt{{"right", "touch a", 1}, {"wrong", "touch b", 0}})
}

func TestTerminalBenchInTheShellOfTheModel(t *testing.T) {
	task := read(t, terminalBenchRow(t, files{
		"task.yaml":     "{instruction: a, run_tests_in_same_shell: true}",
		"solution.sh":   "",
		"solution.yaml": "[{command: 'A=1'}, {command: 'export B=$A'}]",
		"tests/name":    "",
		"run-tests.sh":  `echo '== short test summary info =='; [ "$B" = 1 ] && [ ! -e /tests/conftest.py ] && [ -e /tests/setup.cfg ] && echo PASSED t::x || echo FAILED t::x`,
	}))
	r := newRunner(t)
	r.Keep = []string{"/app"} // a copy would lack the shell, so this is like [/]
	checkAttempts(t, r, task, []attempt{
		{"right, and a conftest.py is removed", "export B=1; mkdir /tests; touch /tests/conftest.py", 1},
		{"wrong", "export B=2", 0},
	})
}

func TestAContainerStartsBeforeTheModel(t *testing.T) {
	task := read(t, harborRow(t, files{
		"task.toml":                       "[environment.healthcheck]\ncommand = 'cp /srv/started /srv/healthy'",
		"environment/docker-compose.yaml": "services: {main: {command: /srv/start && sleep infinity, volumes: ['./start:/srv/start']}}",
		"environment/start":               "echo 1 >/srv/started",
		"solution/solve.sh":               "",
	}))
	checkAttempts(t, newRunner(t), task, []attempt{{"the first command and the healthcheck have run", "cp /srv/healthy /logs/agent/a; cp /logs/agent/a a", 1}})
}

func TestAContainerOfTerminalBenchStartsBeforeTheModel(t *testing.T) {
	task := read(t, terminalBenchRow(t, files{"docker-compose.yaml": "services: {client: {command: touch /logs/started}}", "solution.sh": ""}))
	checkAttempts(t, newRunner(t), task, []attempt{{"the first command has run", "cp /logs/started a", 1}})
}

func TestTheUserOfAVerifierOfHarbor(t *testing.T) {
	r := newRunner(t)
	if r.Host.OneUser() {
		t.Skip("sandboxes here have only root")
	}
	image := sandboxtest.Image(t)
	for _, c := range []struct{ name, user, want string }{
		{"root", "root", "0 /root"},
		{"that of the model", "user", "1000 /home/user"},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := read(t, harborRow(t, files{
				"task.toml":         fmt.Sprintf("agent.user = 'user'\nverifier.user = %q\nenvironment.docker_image = %q", c.user, image),
				"solution/solve.sh": "",
				"tests/test.sh":     "echo $(id -u) $HOME; echo 0 >/logs/verifier/reward.txt",
			}))
			result, err := r.runTrial(t.Context(), task)
			require.NoError(t, err)
			assert.Equal(t, Verdict{Output: c.want}, result.verdict)
		})
	}
}

func TestProcessesEndBeforeFilesAreCopied(t *testing.T) {
	var hasProcesses bool
	task := &Task{
		copySources: func(ctx context.Context, from *sandbox.Box, _ copyTester) (_ report, err error) {
			hasProcesses, err = from.Busy(ctx)
			return report{}, err
		},
		test: func(context.Context, *sandbox.Box) (report, error) { return report{}, nil },
	}
	verdictAfter(t, newRunner(t), task, "sleep 999 &")
	assert.False(t, hasProcesses)
}

func checkRefused(t *testing.T, r *Runner, task *Task, want string) {
	_, err := r.Start(t.Context(), task)
	assert.ErrorContains(t, err, want)
	assert.Equal(t, blame.Refused, blame.Of(err))
}

func TestAVerifierThatCannotWorkIsNeverZero(t *testing.T) {
	r := newRunner(t)
	for _, c := range []struct{ name, row, want string }{
		{"a missing program", `{"test": "no-such-tool a", "solution": ":"}`, "no-such-tool: command not found"},
		{"a setup that fails", `{"setup": "echo why; exit 3", "test": ":"}`, "setup has failed with the code 3: why"},
		{"a reference that fails", harborRow(t, files{"tests/test.sh": "echo 0 >/logs/verifier/reward.txt"}), "the reference solution gets 0"},
		{"no verdict", terminalBenchRow(t, files{"solution.sh": "", "run-tests.sh": "echo no pytest"}), "printed no summary of pytest"},
	} {
		t.Run(c.name, func(t *testing.T) {
			checkRefused(t, r, read(t, c.row), c.want)
		})
	}
}

// Each of these scripts would run for much longer than its limit.
func TestTimeLimits(t *testing.T) {
	r := newRunner(t)
	const testsTooLong = "no verdict (the tests reached their time limit)"
	for _, c := range []struct{ name, row, want string }{
		{"a simple row", `{"test": "sleep 999", "test_timeout": 0.05}`, testsTooLong},
		{"Harbor", harborRow(t, files{"task.toml": "verifier.timeout_sec = 0.05", "solution/solve.sh": "", "tests/test.sh": "sleep 999"}), testsTooLong},
		{
			"Terminal-Bench",
			terminalBenchRow(t, files{"task.yaml": "{instruction: a, max_test_timeout_sec: 0.05}", "solution.sh": "", "run-tests.sh": "sleep 999"}),
			testsTooLong,
		},
		{
			"a healthcheck",
			harborRow(t, files{"task.toml": "environment.healthcheck = {command = 'false', retries = 1, interval_sec = 0.02, timeout_sec = 0.03}"}),
			"the healthcheck has failed at its time limit",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			checkRefused(t, r, read(t, c.row), c.want)
		})
	}
}

func TestCheck(t *testing.T) {
	r := newRunner(t)
	for _, c := range []struct {
		name, row    string
		hasReference bool
		wantErr      string
	}{
		{name: "a good task", row: `{"test": "[ -e a ]", "solution": "touch a"}`, hasReference: true},
		{name: "no reference", row: `{"test": "greet"}`},
		{name: "no verifier", row: `{"solution": "touch a"}`},
		{name: "a setup that fails", row: `{"setup": "exit 3"}`, wantErr: "the code 3"},
		{name: "solved by doing nothing", row: `{"test": ":", "solution": ":"}`, hasReference: true, wantErr: "doing nothing gets 1"},
		{name: "solved by doing nothing, without a reference", row: `{"test": ":"}`, wantErr: "doing nothing gets 1"},
		{name: "a wrong reference", row: `{"test": "echo 1 failed in 1s; false", "solution": ":"}`, wantErr: "the reference solution gets 0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			hasReference, err := r.Check(t.Context(), read(t, c.row))
			assert.Equal(t, c.hasReference, hasReference)
			if c.wantErr == "" {
				assert.NoError(t, err)
				return
			}
			assert.ErrorContains(t, err, c.wantErr)
			assert.Equal(t, blame.Refused, blame.Of(err))
		})
	}
}

func TestAnOutageIsNoScoreAndIsNotKept(t *testing.T) {
	r := newRunner(t)
	outage := errors.New("the host has no space left")
	var failure error
	var runs int
	task := &Task{Kind: Row, test: func(context.Context, *sandbox.Box) (report, error) {
		runs++
		return report{}, failure
	}}

	failure = outage
	_, err := r.Start(t.Context(), task)
	require.ErrorIs(t, err, outage)
	_, err = r.Verify(t.Context(), task, nil)
	require.ErrorIs(t, err, outage)

	failure = nil
	box, err := r.Start(t.Context(), task)
	require.NoError(t, err)
	defer box.Close()

	failure = outage
	_, err = r.Verify(t.Context(), task, box)
	require.ErrorIs(t, err, outage)
	assert.Equal(t, blame.Infrastructure, blame.Of(err))
	assert.Equal(t, 4, runs, "three trials and one verdict")

	// A job that stops also ends its sandboxes, and that is not the model's doing.
	failure = sandbox.ErrEnded
	stopped, stop := context.WithCancel(t.Context())
	stop()
	_, err = r.verify(stopped, task, &traffic{}, box, nil)
	assert.ErrorIs(t, err, sandbox.ErrEnded)
}

func TestARefusalIsKept(t *testing.T) {
	r := newRunner(t)
	var runs int
	task := &Task{Kind: Row, test: func(context.Context, *sandbox.Box) (report, error) {
		runs++
		return report{Reason: "no reward"}, nil
	}}
	checkRefused(t, r, task, "no reward")
	checkRefused(t, r, task, "no reward")
	assert.Equal(t, 1, runs)
}

func TestStartShowsPathsOfTheHost(t *testing.T) {
	r := newRunner(t)
	file := filepath.Join(t.TempDir(), "program")
	require.NoError(t, os.WriteFile(file, []byte("here"), 0o644))
	box, err := r.Start(t.Context(), read(t, `{}`), file)
	require.NoError(t, err)
	defer box.Close()
	got, err := mustRun(t.Context(), box, "cat", sandbox.Cmd{Args: []string{"cat", file}})
	require.NoError(t, err)
	assert.Equal(t, "here", got)
}

func TestTheSpecOfATask(t *testing.T) {
	r := newRunner(t)
	r.Base = sandbox.Spec{Image: sandbox.Image{Env: []string{"A=job"}}, ReadOnlyMounts: []string{"/data"}, Memory: 1 << 30}
	image := sandboxtest.Image(t)

	s, err := r.Spec(t.Context(), &Task{Limits: sandbox.Limits{Memory: 2 << 30, Disk: 3 << 30}, dir: "/srv", env: []string{"B=task"}})
	require.NoError(t, err)
	assert.Equal(t, sandbox.Spec{
		Image:          sandbox.Image{Dir: "/srv", Env: []string{"A=job", "B=task"}},
		ReadOnlyMounts: []string{"/data"},
		Memory:         1 << 30, Disk: 3 << 30, CPUs: 4,
	}, s, "the limits of the job come first")

	s, err = r.Spec(t.Context(), &Task{Image: Image{Ref: image, guessed: true}})
	require.NoError(t, err)
	assert.Contains(t, s.Image.Env, "IMAGE=small")
	assert.Empty(t, s.ReadOnlyMounts, "the paths of the host are only for the job's image")

	r.Base = sandbox.Spec{Image: sandbox.Image{Name: "of the job"}}
	s, err = r.Spec(t.Context(), &Task{Image: Image{Ref: image, guessed: true}, Limits: sandbox.Limits{Memory: 2 << 30}})
	require.NoError(t, err)
	assert.Equal(t, "of the job", s.Image.Name)
	assert.Equal(t, int64(2<<30), s.Memory)

	checkRefused(t, r, &Task{Image: Image{Ref: image}, user: "unknown"}, "unknown")
}
