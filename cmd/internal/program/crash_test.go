package program

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/env/python"
	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
)

// verdictOf plays a rollout, and returns Policy if it has crashed and is to be scored.
func verdictOf(t *testing.T, r *rig, row string) blame.Verdict {
	s, err := r.end(t.Context(), expansion("a", row))
	if err != nil {
		t.Log(err)
		assert.False(t, s.Done(), "the job would score a rollout that has ended")
		return blame.Of(err)
	}
	require.Equal(t, rollout.StopProgramFailed, s.Reason())
	t.Log(s.Failure.Detail)
	return blame.Policy
}

func TestExitCodesOfAShell(t *testing.T) {
	for _, c := range []struct {
		name, script string
		want         blame.Verdict
	}{
		{"75", "ask; exit 75", blame.Outage},
		{"75 before a request", "exit 75", blame.Outage},
		{"74", "ask; exit 74", blame.Policy},
		{"words of an outage", "ask; echo connection refused >&2; exit 1", blame.Policy},
		{"a missing program", "ask; no-such-prover", blame.Job},
		{"a program that the model has named", "ask; ok", blame.Policy},
		{"a program that the script does not name", "ask; a=no-such; $a-prover", blame.Policy},
		{"a program that was to be built", "ask; ./a.out", blame.Policy},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, verdictOf(t, newRig(t, Config{Command: inBash(t, c.script)}, Job{}), ""))
		})
	}
}

func TestExitCode75DoesNotUndoALimit(t *testing.T) {
	r := newRig(t, Config{Command: inBash(t, "trap '' TERM; ask; ask 1; exit 75")}, Job{Agent: agent.Config{MaxSteps: 1}})
	s, err := r.end(t.Context(), expansion("a", ""))
	require.NoError(t, err)
	assert.Equal(t, rollout.StopMaxSteps, s.Reason())
}

// crashingAgent is a command and a function. CASES becomes one function for each case.
const crashingAgent = `import errno, importlib, json, os, runpy, socket, subprocess, sys, tempfile, traceback, urllib.error, urllib.request

opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

def closed():
    global own
    own = socket.socket()
    own.bind(("127.0.0.1", 0))
    return own.getsockname()

def connect():
    socket.create_connection(closed())

def connects():
    return "import socket; socket.create_connection(%r)" % (closed(),)

def written(code):
    with tempfile.NamedTemporaryFile("w", suffix=".py", delete=False) as file:
        file.write(code)
    return file.name

CASES

def run(row, base_url, api_key):
    body = json.dumps({"messages": [{"role": "user", "content": "go"}]}).encode()
    answer = opener.open(urllib.request.Request(base_url + "/chat/completions", body, {"Authorization": "Bearer " + api_key}))
    globals()[row["case"]](json.load(answer)["choices"][0]["message"]["content"])

async def play(row, base_url, api_key):
    run(row, base_url, api_key)

if __name__ == "__main__":
    run(json.load(open(os.environ["FOCUS_TASK"])), os.environ["OPENAI_BASE_URL"], os.environ["OPENAI_API_KEY"])
`

// The worker has the exception itself, so its verdict on the same code is the right one for a traceback.
func TestACommandIsBlamedLikeAFunction(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	cases := []struct {
		name, code, reply string
		want              blame.Verdict
		onlyCommand       bool
	}{
		{name: "a refused connection", code: "connect()", want: blame.Outage},
		{name: "urllib", code: `opener.open("http://%s:%d" % closed())`, want: blame.Outage},
		{name: "status 503", code: `raise urllib.error.HTTPError("", 503, "Service Unavailable", {}, None)`, want: blame.Outage},
		{name: "status 404", code: `raise urllib.error.HTTPError("", 404, "Not Found", {}, None)`},
		{name: "a full disk", code: `raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))`, want: blame.Outage},
		{name: "a wrapped outage", code: "try: connect()\nexcept OSError as e: raise RuntimeError('the tool\\nfailed') from e", want: blame.Outage},
		{name: "a hidden cause", code: "try: connect()\nexcept OSError: raise RuntimeError('no') from None"},
		{name: "an outage in a group", code: "try: connect()\nexcept OSError as e: error = e\nraise ExceptionGroup('all', [error, ValueError()])", want: blame.Outage},
		{name: "a timeout of the model's code", code: "raise TimeoutError('timed out')"},
		{name: "a missing package", code: "import no_such_package", reply: "import no_such_package", want: blame.Job},
		{name: "an optional package", code: "try: import no_such_package\nexcept ImportError: int(reply)"},
		{name: "advice to install", code: "try: import no_such_package\nexcept ImportError: raise RuntimeError('install it')", want: blame.Job},
		{name: "a missing program", code: "subprocess.run(['no-such-prover'])", want: blame.Job},
		{name: "a missing folder", code: "subprocess.run(['true'], cwd='no-such-folder')"},
		{name: "a program of the model", code: "subprocess.run([reply])", reply: "no-such-prover"},
		{name: "a package of the model", code: "importlib.import_module(reply)", reply: "no_such_package"},
		{name: "an import in exec", code: "exec(reply)", reply: "import no_such_package"},
		{name: "an import in a file of the model", code: "runpy.run_path(written(reply))", reply: "import no_such_package"},
		{name: "a bad reply", code: "json.loads(reply)"},
		{name: "a quoted reply", code: "raise ValueError('bad: ' + reply.lower())", reply: "CONNECTION REFUSED"},
		{name: "a quoted traceback of a tool", code: "raise RuntimeError('tool:\\n' + subprocess.run([sys.executable, '-c', connects()], capture_output=True, text=True).stderr)"},
		{name: "an outage that was got over", code: "try: connect()\nexcept OSError: traceback.print_exc()\nint(reply)"},
		{name: "a connection in exec", code: "exec(reply)", reply: "opener.open('http://127.0.0.1:0/')"},
		{name: "a class of the model", code: "exec(reply)", reply: "class RateLimitError(Exception): pass\nraise RateLimitError"},
		{name: "a file of the model raises", code: "runpy.run_path(written(reply))", reply: "import socket\nraise socket.gaierror()", onlyCommand: true},
		{name: "a program that reads no input", code: "child = subprocess.Popen('true', stdin=subprocess.PIPE, bufsize=0)\nchild.wait()\nchild.stdin.write(b'a')"},
		{name: "an address that the model has not named", code: "exec(connects())", want: blame.Outage},
		{name: "a function of the job in exec", code: "exec(reply)", reply: "connect()  # http://127.0.0.1:0/", want: blame.Outage},
		{name: "a tool prints an outage", code: "sys.exit(subprocess.run([sys.executable, written(connects())]).returncode)", onlyCommand: true},
		{name: "a tool prints a missing package", code: "sys.exit(subprocess.run([sys.executable, '-c', reply]).returncode)", reply: "import no_such_package", onlyCommand: true},
		{name: "a logged outage and another end", code: "try: connect()\nexcept OSError: traceback.print_exc()\nsys.exit('no answer')", onlyCommand: true},
		{name: "a logged outage at the end", code: "try: connect()\nexcept OSError: traceback.print_exc()\nsys.exit(1)", want: blame.Outage, onlyCommand: true},
		{name: "an error while Python ends", code: "class Client:\n  def __del__(self): 1 / 0\nglobals()['client'] = Client()\nconnect()", want: blame.Outage, onlyCommand: true},
		{name: "a reply that is a traceback", code: "sys.exit(reply)", reply: "Traceback (most recent call last):\n  File \"FILE\", line 1, in <module>\nConnectionRefusedError: no", onlyCommand: true},
	}
	var functions strings.Builder
	for i, c := range cases {
		fmt.Fprintf(&functions, "def case%d(reply):\n    %s\n\n", i, strings.ReplaceAll(c.code, "\n", "\n    "))
	}
	t.Setenv("TMPDIR", t.TempDir())
	file := filepath.Join(t.TempDir(), "agent.py")
	require.NoError(t, os.WriteFile(file, []byte(strings.Replace(crashingAgent, "CASES", functions.String(), 1)), 0o600))
	host := python.New(python.Config{Workers: 1})
	defer func() { require.NoError(t, host.Close()) }()
	for i, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			job := Job{Python: host, Agent: agent.Config{Policy: scripted.New(scripted.Say(strings.Replace(cmp.Or(c.reply, "ok"), "FILE", file, 1)))}}
			row := fmt.Sprintf(`{"case": "case%d"}`, i)
			want := cmp.Or(c.want, blame.Policy)
			assert.Equal(t, want, verdictOf(t, newRig(t, Config{Command: []string{"python3", file}}, job), row), "as a command")
			if !c.onlyCommand {
				assert.Equal(t, want, verdictOf(t, newRig(t, Config{Path: file}, job), row), "as a function")
			}
		})
	}
}

func TestAProgramWithACacheStopsTheJob(t *testing.T) {
	r := newRig(t, Config{}, Job{})
	_, err := outsider{requests: 1}.play(t, r, expansion("a", ""))
	require.NoError(t, err)
	silent := func(task rollout.TaskID) blame.Verdict {
		_, err := outsider{}.play(t, r, expansion(task, ""))
		require.ErrorContains(t, err, "cache")
		return blame.Of(err)
	}
	assert.Equal(t, []blame.Verdict{blame.Infrastructure, blame.Infrastructure}, []blame.Verdict{silent("b"), silent("b")}, "a program may skip a task")
	assert.Equal(t, []blame.Verdict{blame.Outage, blame.Job}, []blame.Verdict{silent("a"), silent("a")})
	assert.Len(t, r.warnings.Texts(), 1)
}
