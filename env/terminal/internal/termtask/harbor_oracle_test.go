package termtask

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/fault/blame"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/task/taskfolder"
	"focus/rollout"
)

// The expected values of this file come from Harbor's own code, which testdata/harbor/oracle.py calls.

// harborCommand returns the command for a function of the oracle. The stage harbor of CI installs its Python.
func harborCommand(t *testing.T, function string) []string {
	python := os.Getenv("FOCUS_HARBOR_PYTHON")
	if python == "" {
		t.Skip("set FOCUS_HARBOR_PYTHON to a Python with .ci/pins/harbor.txt")
	}
	return []string{python, "-B", "testdata/harbor/oracle.py", function}
}

func askHarbor[T any](t *testing.T, command []string, args ...any) (answer T) {
	input, err := json.Marshal(append([]any{}, args...))
	require.NoError(t, err)
	var complaints bytes.Buffer
	c := exec.CommandContext(t.Context(), command[0], command[1:]...)
	c.Env = append(os.Environ(), "TMPDIR="+t.TempDir(), "HARBOR_TELEMETRY=off")
	c.Stdin = bytes.NewReader(input)
	c.Stderr = &complaints
	output, err := c.Output()
	require.NoError(t, err, complaints.String())
	require.NoError(t, json.Unmarshal(output, &answer))
	return answer
}

// forEachSeed runs a test with the seed 1, or with as many seeds as FOCUS_HARBOR_SEEDS says.
func forEachSeed(t *testing.T, test func(*testing.T, *rand.Rand)) {
	seeds, err := strconv.Atoi(cmp.Or(os.Getenv("FOCUS_HARBOR_SEEDS"), "1"))
	require.NoError(t, err)
	for seed := 1; seed <= seeds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { test(t, rand.New(rand.NewPCG(uint64(seed), 0))) })
	}
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func readFolderAt(dir string) (*Task, fs.FS, error) {
	row, err := taskfolder.Row(dir)
	if err != nil {
		return nil, nil, err
	}
	all, errOpen := taskfolder.Open(gjson.GetBytes(row, taskfolder.Column).Raw)
	task, err := Read(rollout.Task{Row: row})
	return task, all, cmp.Or(errOpen, err)
}

func TestHarborKnowsNoKeyThatFocusCallsUnknown(t *testing.T) {
	keys := askHarbor[[]string](t, harborCommand(t, "keys"))
	require.Contains(t, keys, "environment.healthcheck.retries")
	for _, key := range keys {
		t.Run(key, func(t *testing.T) {
			// The value may be refused. The key must be read all the same.
			c, _ := readHarborConfig(os.DirFS(writeFiles(t, files{"task.toml": key + " = 1"})), &table{})
			assert.Empty(t, c.unknownKeys)
		})
	}
}

// harborReading is what a task's folder means.
type harborReading struct {
	AgentSeconds, TestSeconds float64
	MemoryMB, DiskMB          int64
	User, Dir                 string
	Env, Network, Tests       []string
}

func readingOf(t *testing.T, task *Task, all fs.FS) *harborReading {
	r := &harborReading{
		AgentSeconds: task.AgentTime.Seconds(), TestSeconds: task.testTimeout.Seconds(),
		MemoryMB: task.Limits.Memory >> 20, DiskMB: task.Limits.Disk >> 20,
		User: task.user, Dir: task.dir, Env: task.env,
	}
	for _, policy := range []networkPolicy{task.network.setUp, task.network.agent, task.network.verifier} {
		text := "public"
		if policy.restricted {
			text = strings.Join(append([]string{"only"}, policy.hosts...), " ")
		}
		r.Network = append(r.Network, text)
	}
	require.NoError(t, fs.WalkDir(all, "tests", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			r.Tests = append(r.Tests, strings.TrimPrefix(name, "tests/"))
		}
		return err
	}))
	slices.Sort(r.Tests)
	return r
}

func TestHarborReadsTheSameKeysAndFiles(t *testing.T) {
	command := harborCommand(t, "read")
	forEachSeed(t, func(t *testing.T, random *rand.Rand) {
		var tasks []files
		var folders []string
		for range 150 {
			tasks = append(tasks, randomKeysAndFiles(random))
			folders = append(folders, writeFiles(t, tasks[len(tasks)-1]))
		}
		var refused int
		for i, want := range askHarbor[[]*harborReading](t, command, folders) {
			task, all, err := readFolderAt(folders[i])
			if want == nil {
				refused++
				assert.Error(t, err, "Harbor refuses %q", tasks[i])
			} else if assert.NoError(t, err, "%q", tasks[i]) {
				assert.Equal(t, want, readingOf(t, task, all), "%q", tasks[i])
			}
		}
		t.Logf("both refuse %d of %d tasks", refused, len(tasks))
		assert.Less(t, refused, len(tasks)/2)
	})
}

// pythonImage returns the file of an image with bash, Python and pytest.
func pythonImage(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "image.tar")
	askHarbor[any](t, harborCommand(t, "python_layer"), file)
	python, err := os.ReadFile(file)
	require.NoError(t, err)
	entry := func(name string, mode int64, content string) sandboxtest.File {
		return sandboxtest.File{Name: name, Mode: mode, Content: content}
	}
	image := sandboxtest.Small(t, "", static.NewLayer(python, types.DockerUncompressedLayer), sandboxtest.Layer(t,
		entry("usr/local/bin/pytest", 0o755, "#!/usr/local/bin/python3\nimport sys, pytest\nsys.exit(pytest.main())\n"),
		entry("etc/guarded", 0o644, "kept\n"),
		entry("app/guarded", 0o644, "kept\n"),
		entry("logs/verifier/given", 0o644, "kept\n"),
		entry("tests/given", 0o644, "kept\n"),
	))
	tag, err := name.NewTag("localhost/python:latest")
	require.NoError(t, err)
	require.NoError(t, tarball.WriteToFile(file, tag, image))
	return file
}

// harborPlay is a task and the command of a model. An empty command stands for the reference.
type harborPlay struct{ Folder, Command string }

// harborResult has the rewards of a play, or the name of the error that Harbor's verifier has raised.
type harborResult struct {
	Rewards       map[string]float64
	Error, Output string
}

// reward returns the number named reward, or the only one.
func (h harborResult) reward() (n float64, ok bool) {
	for name, value := range h.Rewards {
		if name == "reward" || len(h.Rewards) == 1 {
			return value, true
		}
	}
	return 0, false
}

func (h harborResult) hasSeveralNumbers() bool {
	_, ok := h.reward()
	return !ok && h.Error == ""
}

func TestHarborGivesTheSameRewards(t *testing.T) {
	command := append([]string{"unshare", "--map-root-user", "--mount", "--net", "--pid", "--kill-child", "--mount-proc"}, harborCommand(t, "play")...)
	r := newRunner(t)
	image := pythonImage(t)
	forEachSeed(t, func(t *testing.T, random *rand.Rand) {
		tasks := randomTasks(random, image)
		var plays []harborPlay
		for _, task := range tasks {
			folder := writeFiles(t, task.files)
			// The first play is the trial: that of the reference, or of an untouched container.
			trial := harborPlay{Folder: folder}
			if task.files["solution/solve.sh"] == "" {
				trial.Command = "true"
			}
			plays = append(plays, trial)
			for _, solution := range task.solutions {
				plays = append(plays, harborPlay{folder, solution.script})
			}
		}
		results := askHarbor[[]harborResult](t, command, image, plays)
		checkVariety(t, results)
		for _, task := range tasks {
			trial := plays[0]
			wants := results[:1+len(task.solutions)]
			plays = plays[len(wants):]
			results = results[len(wants):]
			t.Run(task.name, func(t *testing.T) {
				t.Parallel()
				compareWithHarbor(t, r, trial, task, wants)
			})
		}
	})
}

// checkVariety fails if the oracle is broken so that it agrees with anything, as when no test starts on either side.
func checkVariety(t *testing.T, results []harborResult) {
	kinds := map[string]int{}
	for _, result := range results {
		kind := result.Error
		if n, ok := result.reward(); ok {
			kind = fmt.Sprint(n)
		}
		kinds[cmp.Or(kind, "several numbers")]++
	}
	t.Logf("Harbor's results of %d plays: %v", len(results), kinds)
	require.Greater(t, kinds["1"], len(results)/4)
	for _, kind := range []string{"0", "several numbers", "VerifierOutputParseError", "RewardFileNotFoundError", "RewardFileEmptyError", "TimeoutError"} {
		require.Positive(t, kinds[kind], kind)
	}
}

// compareWithHarbor plays a task. wants has Harbor's result of the trial, and then those of the solutions.
func compareWithHarbor(t *testing.T, r *Runner, trial harborPlay, seeded seededTask, wants []harborResult) {
	task, _, err := readFolderAt(trial.Folder)
	require.NoError(t, err)
	if n, ok := wants[0].reward(); !ok || trial.Command == "" && n < 1 {
		// Nothing shows that this verifier works, so a 0 could have another cause than the model.
		_, err := r.Start(t.Context(), task)
		require.Equal(t, blame.Refused, blame.Of(err), "Harbor's trial gives %+v, and focus %v", wants[0], err)
		return
	}
	// If tests pass only once, a second run with the other test runner gives the result of the wrong solution.
	secondRunRefuses := seeded.passesOnce() && wants[1].hasSeveralNumbers()
	for i, solution := range seeded.solutions {
		t.Run(solution.name, func(t *testing.T) {
			want := wants[1+i]
			box, err := r.Start(t.Context(), task)
			require.NoError(t, err)
			defer box.Close()
			_, err = box.Shell(t.Context(), solution.script, time.Minute, 0)
			require.NoError(t, err)
			got, err := r.Verify(t.Context(), task, box)
			if want.hasSeveralNumbers() || secondRunRefuses && err != nil {
				require.ErrorContains(t, err, "env.reward_key", "several numbers are never a score")
				require.Equal(t, blame.Refused, blame.Of(err))
				return
			}
			require.NoError(t, err)
			n, _ := want.reward()
			both := fmt.Sprintf("after %s\nHarbor: %+v\nfocus: %+v", solution.script, want, got)
			assert.Equal(t, n, got.Score, both)
			assert.Equal(t, want.Error != "", got.Reason != "", "an error of Harbor is a 0 with a reason, %s", both)
		})
	}
}
