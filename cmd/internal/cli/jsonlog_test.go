package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/cmd/internal/job/kinds"
	"focus/env"
	"focus/env/calculator"
	"focus/internal/config"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
)

type logLine struct {
	Time             time.Time
	Level, Msg, Code string
}

// logLines reads a standard error, each line of which must be JSON with a time. It leaves the times out.
func logLines(t *testing.T, text string) (lines []logLine) {
	t.Helper()
	for raw := range strings.Lines(text) {
		var line logLine
		require.NoError(t, json.Unmarshal([]byte(raw), &line), raw)
		require.NotZero(t, line.Time, raw)
		line.Time = time.Time{}
		lines = append(lines, line)
	}
	return lines
}

const smallJob = "{tasks: {count: 1}, env: calculator, policy: tinylm, search: {size: 2}, agent: {max_steps: 1, max_tokens: 2}}"

func TestARefusalIsOneLineOfJSON(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { assert.NoError(t, taken.Close()) }()
	good := jobFile(t, smallJob)
	bad := jobFile(t, "{run: {log_format: json}, polcy: tinylm, nv: calculator}")
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"run", bad}, "polcy"},
		{[]string{"job", bad}, "polcy"},
		{[]string{"run", "missing.yaml", "--set", "run.log_format=json"}, "missing.yaml"},
		{[]string{"run", "--nonsense", "--log-format", "json"}, "unknown flag"},
		{[]string{"work", "--log-format=json"}, "got 0 arguments"},
		{[]string{"work", "nats://127.0.0.1:1", "--log-format=json", "--set", "run.metrics=:1"}, "give a worker the flag --metrics"},
		{[]string{"work", "nats://127.0.0.1:1", "--log-format=json", "--metrics", "9464"}, `--metrics: "9464" is no host:port`},
		{[]string{"run", good, "--log-format=json", "--set", "run.metrics=host"}, `run.metrics: "host" is no host:port`},
		{[]string{"run", good, "--log-format=json", "--metrics", taken.Addr().String(), "-o", newDir(t)}, "choose another address"},
	} {
		code, _, stderr := focus(t, c.args...)
		assert.NotEqual(t, ExitDone, code, c.args)
		lines := logLines(t, stderr)
		require.Len(t, lines, 1, c.args)
		assert.Equal(t, "ERROR", lines[0].Level, c.args)
		assert.Contains(t, lines[0].Msg, c.want, c.args)
	}
}

func TestTheFlagOfTheFormatComesBeforeTheKey(t *testing.T) {
	_, _, stderr := focus(t, "run", jobFile(t, "{run: {log_format: json}}"), "--log-format", "text")
	assert.Regexp(t, "^focus: ", stderr)
	code, _, stderr := focus(t, "run", jobFile(t, smallJob), "--log-format", "xml")
	assert.Equal(t, ExitRefused, code)
	assert.Equal(t, "focus: --log-format: \"xml\" is neither text nor json\n", stderr)
}

func TestALogHidesSecretsAndKeepsAMessageTogether(t *testing.T) {
	const key = "a<b>\x01&secret"
	var written bytes.Buffer
	secrets := secret.Of(secret.With(t.Context(), key))
	w := InFormat(Output(&written, secrets), job.LogJSON, secrets)
	warnings := new(notice.Channel)
	ShowWarnings(w, warnings)
	warnings.Warn(notice.NoLocks, "first\nsecond "+key)
	_, err := fmt.Fprintln(w, "\nstopping \x1b[2J\u202e")
	require.NoError(t, err)
	assert.NotContains(t, written.String(), "\u202e")
	assert.Equal(t, []logLine{
		{Level: "WARN", Msg: "first\nsecond " + secret.Mask, Code: notice.NoLocks.Name},
		{Level: "INFO", Msg: "stopping \x1b[2J\u202e"},
	}, logLines(t, written.String()))
}

func TestWhatAUsersGoCodePrintsIsJSON(t *testing.T) {
	file, err := os.Create(t.TempDir() + "/stderr")
	require.NoError(t, err)
	defer func(stderr *os.File) { os.Stderr = stderr }(os.Stderr)
	os.Stderr = file
	early := log.New(os.Stderr, "", 0)
	r := kinds.Builtin()
	config.Register(&r.Envs, "noisy", "", func(_ job.Deps, c calculator.Config) (env.Env, error) {
		fmt.Fprint(os.Stderr, "in two")
		fmt.Fprintln(os.Stderr, " writes")
		early.Print("from a logger")
		return calculator.New(c)
	})
	args := []string{"run", jobFile(t, smallJob), "--set", "env=noisy", "--log-format=json", "-o", newDir(t)}
	assert.Equal(t, ExitDone, Run(t.Context(), r, args, new(bytes.Buffer), os.Stderr))
	fmt.Fprint(os.Stderr, "afterwards")
	require.NoError(t, file.Close())

	written, err := os.ReadFile(file.Name())
	require.NoError(t, err)
	during, isReleased := strings.CutSuffix(string(written), "afterwards")
	assert.True(t, isReleased)
	assert.Subset(t, logLines(t, during), []logLine{{Level: "INFO", Msg: "in two writes"}, {Level: "INFO", Msg: "from a logger"}})
}

func TestTheKeysOfMonitoringMayChangeAtAResume(t *testing.T) {
	file := jobFile(t, smallJob)
	dir := newDir(t)
	first := ran(t, file, "-o", dir, "--metrics", "127.0.0.1:0")
	assert.Equal(t, ran(t, file, "-o", newDir(t)).RunID, first.RunID, "the flag is no part of the job")
	resumed := ran(t, file, "-o", dir, "--resume", "--set", "run.metrics=localhost:0", "--set", "run.log_format=json")
	assert.Equal(t, first.RunID, resumed.RunID)
}
