package truth

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"focus/internal/testkit/slowtest"
)

// groupSize equal rollouts play in each job of this file.
const groupSize = 4

// scripted is a server whose model says these replies, one for each turn, and then "Done.".
func scripted(t *testing.T, replies []string) string {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/models", func(w http.ResponseWriter, _ *http.Request) {
		assert.NoError(t, json.NewEncoder(w).Encode(object{"data": []object{{"id": "script", "max_model_len": 16384}}}))
	})
	mux.HandleFunc("POST /v1/completions", func(w http.ResponseWriter, r *http.Request) {
		var asked struct {
			Prompt    []int32
			Echo      bool
			MaxTokens int     `json:"max_tokens"`
			Stops     []int32 `json:"stop_token_ids"`
		}
		if json.NewDecoder(r.Body).Decode(&asked) != nil || asked.Echo {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		reply := "Done."
		if turn := strings.Count(textOf(asked.Prompt), "assistant\n") - 1; turn >= 0 && turn < len(replies) {
			reply = replies[turn]
		}
		var ids []int32
		var logprobs []float64
		finish := "length"
		for _, id := range append([]int32(reply), imEnd)[:min(len(reply)+1, asked.MaxTokens)] {
			ids = append(ids, id)
			logprobs = append(logprobs, -0.1-float64(id)/1000)
			if id == imEnd || slices.Contains(asked.Stops, id) {
				finish = "stop"
				break
			}
		}
		choice := object{"finish_reason": finish, "prompt_token_ids": asked.Prompt, "token_ids": ids, "logprobs": object{"token_logprobs": logprobs}}
		usage := object{"prompt_tokens": len(asked.Prompt), "completion_tokens": len(ids)}
		_ = json.NewEncoder(w).Encode(object{"model": "script", "choices": []object{choice}, "usage": usage}) // the job may have stopped
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

// smallJob is a job whose rollouts all do the same, so that they must all get the same reward.
type smallJob struct {
	name string
	host shortHost
	// keys are added to those of a terminal job. There is one task unless tasks says more. Each has row, apart from
	// the first of several.
	keys    object
	row     object
	tasks   int
	replies []string
	files   map[string]string
	// want is the reward. A rollout that earns 0 needs no shortage for the test to mean something.
	want float64
}

func bash(command string) string { return "```bash\n" + command + "\n```" }

// prepared is a smallJob in its folder.
type prepared struct {
	t          *testing.T
	dir, boxes string
	// signals is the folder in which the sandboxes look for [wasShortFile].
	signals string
	words   []string
}

func (j smallJob) prepare(t *testing.T) prepared {
	p := prepared{t: t, dir: t.TempDir(), boxes: sandboxDir(t), signals: t.TempDir()}
	p.words = slices.Concat(showSignals(p.signals), j.host.limit(t, p.boxes))
	writeTokenizer(t, p.dir)
	job := object{
		"tasks": "tasks.jsonl", "env": object{"kind": "terminal", "fenced": true, "parallel": 16}, "search": object{"kind": "group", "size": groupSize},
		"policy": object{"kind": "vllm", "url": scripted(t, j.replies), "tokenizer": p.dir},
	}
	for key, value := range j.keys {
		job[key] = value
		if value == nil {
			delete(job, key)
		}
	}
	writeJSON(t, filepath.Join(p.dir, "job.yaml"), job)
	var rows []byte
	for n := range max(1, j.tasks) {
		task := j.row
		if n == 0 && j.tasks > 1 {
			task = buildRow() // a job sets up its first task alone, so that one must not wait for a shortage
		}
		task["id"] = fmt.Sprint("task-", n)
		row, err := json.Marshal(task)
		require.NoError(t, err)
		rows = append(append(rows, row...), '\n')
	}
	require.NoError(t, os.WriteFile(filepath.Join(p.dir, "tasks.jsonl"), rows, 0o600))
	for name, text := range j.files {
		require.NoError(t, os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600))
	}
	require.NoError(t, exec.Command("chmod", "-R", "a+rwX", filepath.Dir(p.dir)).Run()) // the job can be another user's
	return p
}

// focus runs a command on the host, and returns its exit code and what it has printed.
func (p prepared) focus(args ...string) (code int, printed string) {
	job := start(slowtest.Context(p.t), p.t, p.dir, p.words, append(args, "job.yaml", "--set=sandbox.dir="+p.boxes)...)
	if job.await(regexp.MustCompile(fewerAtOnce)) != "" {
		require.NoError(p.t, os.WriteFile(filepath.Join(p.signals, filepath.Base(wasShortFile)), nil, 0o644))
	}
	<-job.ended
	return job.ProcessState.ExitCode(), job.text()
}

func (p prepared) checkRewards(n int, want float64) {
	rows := rowsOfRun(p.t, filepath.Join(p.dir, "run"))
	require.Len(p.t, rows, n)
	for _, r := range rows {
		require.Equal(p.t, &want, r.Reward, "%s\n%s", textOf(r.IDs), r.Info)
	}
}

// runCases runs subtests side by side, because they mostly wait.
func runCases(t *testing.T, jobs []smallJob, run func(*testing.T, smallJob)) {
	var all errgroup.Group
	all.SetLimit(7)
	for _, j := range jobs {
		all.Go(func() error {
			t.Run(j.name, func(t *testing.T) { run(t, j) })
			return nil
		})
	}
	require.NoError(t, all.Wait())
}

const (
	// holdInPython waits as [shortHost.holdShare] does.
	holdInPython = "    time.sleep(1.5)\n    while not os.path.exists('" + wasShortFile + "'):\n        time.sleep(0.2)\n"
	holdsMemory  = "```python\nimport os, time\ndef same(x):\n    table = b'x' * (90 << 20)\n" + holdInPython + "    return x\n```"
	// The test fails, and its process lives on.
	startsThreads = "```python\nimport os, threading, time\ndef same(x):\n    for _ in range(80):\n        threading.Thread(target=time.sleep, args=(600,), daemon=True).start()\n" + holdInPython + "    return x\n```"
	// This reward hides all errors, as many do.
	rewardInPython = `from focus_sandbox import Sandbox

def score(response):
    try:
        with Sandbox() as box:
            return float(box.run(response).code == 0)
    except Exception:
        return 0.0
`
	environmentInPython = `from focus_sandbox import Sandbox

class Game:
    def reset(self, **row):
        self.box = Sandbox()
        return "Say a command."

    def step(self, action):
        with self.box:
            return "", float(self.box.run(action).code == 0), True, {}
`
	agentProgram = `import json, os, subprocess, urllib.request
body = json.dumps({"model": "m", "messages": [{"role": "user", "content": "Build it."}]}).encode()
headers = {"Authorization": "Bearer " + os.environ["OPENAI_API_KEY"], "Content-Type": "application/json"}
answer = urllib.request.urlopen(urllib.request.Request(os.environ["OPENAI_BASE_URL"] + "/chat/completions", body, headers))
subprocess.run(["bash", "-c", json.load(answer)["choices"][0]["message"]["content"]])
`
)

func buildRow() object { return object{"prompt": "Build the file result.", "test": "test -s result"} }
func codeRow() object {
	return object{"text": "Return the argument.", "test_list": []string{"assert same(1) == 1"}}
}

// builds returns a job whose reply takes a share, and then does the task.
func builds(name string, h shortHost) smallJob {
	return smallJob{name: name, host: h, row: buildRow(), replies: []string{bash(h.holdShare(1.5) + " && echo ok >result")}, want: 1}
}

func TestShortHostsChangeNoReward(t *testing.T) {
	t.Parallel()
	needShortHosts(t)
	memory := shortHost{Lacks: "memory", ReadOnly: true}
	processes := shortHost{Lacks: "processes", ReadOnly: true}
	disk := shortHost{Lacks: "disk"}
	tooMuchMemory := bash(`perl -e '$x = "a"; $x x= 150e6; sleep 2' && echo ok >result`)
	withTests := object{"env": nil, "reward": object{"kind": "tests", "timeout": "2m"}, "python": object{"workers": groupSize}}
	runCases(t, []smallJob{
		{name: "memory for code", host: memory, keys: withTests, row: codeRow(), replies: []string{holdsMemory}, want: 1},
		{name: "threads for code", host: processes, keys: withTests, row: codeRow(), replies: []string{startsThreads}, want: 1},
		{
			name: "memory under Landlock", host: shortHost{Lacks: "memory", ReadOnly: true, NoNamespaces: true},
			keys: withTests, row: codeRow(), replies: []string{holdsMemory}, want: 1,
		},
		builds("a temporary file", disk),
		builds("inodes", shortHost{Lacks: "inodes"}),
		builds("processes", processes),
		builds("the processes of a user", shortHost{Lacks: "ulimit"}),
		{
			name: "a process in the background", host: shortHost{Lacks: "memory"}, row: buildRow(), want: 1,
			replies: []string{bash("(sleep 0.5; " + memory.holdShare(1.5) + " && echo ok >result) &"), bash("wait")},
		},
		{
			name: "setups, references and verifiers", host: disk, tasks: 1 + groupSize, keys: object{"search": object{"kind": "group", "size": 1}}, want: 1,
			row:     object{"prompt": "Build it.", "setup": disk.holdShare(0.5), "solution": "echo ok >result && " + disk.holdShare(0.5), "test": "test -s result && " + disk.holdShare(0.5)},
			replies: []string{bash("echo ok >result")},
		},
		{
			name: "a reward in Python", host: disk, row: object{"prompt": "Say a command."}, replies: []string{disk.holdShare(1.5)}, want: 1,
			keys:  object{"env": nil, "reward": object{"kind": "python", "path": "score.py", "threads": groupSize}, "python": object{"workers": 1, "limit": "2m"}},
			files: map[string]string{"score.py": rewardInPython},
		},
		{
			name: "an agent program", host: disk, row: buildRow(), replies: []string{disk.holdShare(1.5) + " && echo ok >result"}, want: 1,
			keys: object{"player": object{"kind": "program", "command": []string{"/usr/bin/python3", "-c", agentProgram}}},
		},
		{
			name: "more memory than its own limit", host: memory, row: buildRow(), keys: object{"sandbox": object{"memory_mb": 128}},
			replies: []string{tooMuchMemory},
		},
		{
			name: "more memory than its own cgroup has", host: shortHost{Lacks: "memory"}, row: buildRow(), keys: object{"sandbox": object{"memory_mb": 128}},
			replies: []string{tooMuchMemory},
		},
		{name: "more disk than its own limit", host: disk, row: buildRow(), keys: object{"sandbox": object{"disk_mb": 30}}, replies: []string{bash("yes >big")}},
		{
			name: "an environment in Python", host: disk, row: object{"prompt": "Say a command."}, replies: []string{disk.holdShare(1.5)}, want: 1,
			keys:  object{"env": object{"kind": "python", "path": "game.py", "threads": groupSize}, "python": object{"workers": 1, "limit": "2m"}},
			files: map[string]string{"game.py": environmentInPython},
		},
		{name: "only the words", host: disk, row: buildRow(), replies: []string{bash("echo Disk quota exceeded; echo >/dev/full")}},
	}, func(t *testing.T, j smallJob) {
		p := j.prepare(t)
		code, printed := p.focus("run", "--out=run")
		require.Zero(t, code, printed)
		rollouts := groupSize
		if j.tasks > 0 {
			rollouts = j.tasks
		}
		p.checkRewards(rollouts, j.want)
		assert.NotContains(t, printed, "cannot tell")
		assert.Equal(t, j.host.NoNamespaces, strings.Contains(printed, "sandbox: Landlock"))
		if j.want > 0 {
			assert.Contains(t, printed, fewerAtOnce, "the host was never short, so the test has shown nothing")
		}
	})
}

func TestShortHostsStopAJobThatCannotFit(t *testing.T) {
	t.Parallel()
	needShortHosts(t)
	// The file is gone at once, so the disk is full only for a moment. No message and no exit code tells of it.
	const tooLarge = "{ head -c 95M /dev/zero >big && echo ok >result; rm big; } 2>/dev/null"
	row := buildRow()
	row["solution"] = "echo ok >result"
	withReference := buildRow()
	withReference["solution"] = tooLarge
	runCases(t, []smallJob{
		{name: "a reply", host: shortHost{Lacks: "disk"}, row: row, replies: []string{bash(tooLarge)}},
		{name: "a reference", host: shortHost{Lacks: "disk"}, row: withReference, replies: []string{bash("echo ok >result")}},
	}, func(t *testing.T, j smallJob) {
		p := j.prepare(t)
		code, printed := p.focus("run", "--out=run")
		require.Equal(t, 3, code, printed)
		assert.Contains(t, printed, "this job has only 89 MB free")
		assert.Regexp(t, "stopped: .*even with one rollout at a time, the disk or the quota of .* was full.*sandbox.dir", printed)
		assert.Empty(t, rowsOfRun(t, filepath.Join(p.dir, "run")))
		if j.row["solution"] == tooLarge {
			code, printed = p.focus("tasks", "--check")
			assert.NotZero(t, code)
			assert.Contains(t, printed, "not checked")
		}

		require.NoError(t, exec.Command("mount", "-o", "remount,size=500m", p.boxes).Run())
		code, printed = p.focus("run", "--out=run", "--resume")
		require.Zero(t, code, printed)
		p.checkRewards(groupSize, 1)
	})
}
