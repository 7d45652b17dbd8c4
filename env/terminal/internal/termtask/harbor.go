package termtask

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/BurntSushi/toml"

	"focus/internal/sandbox"
	"focus/internal/taskfolder"
)

// harborPhase is the section agent, verifier or solution.
type harborPhase struct {
	harborNetwork
	Seconds float64           `toml:"timeout_sec"`
	User    any               `toml:"user"`
	Env     map[string]string `toml:"env"`
	Mode    string            `toml:"environment_mode"`
}

func (p harborPhase) user() string {
	if p.User == nil {
		return ""
	}
	return fmt.Sprint(p.User)
}

// harborConfig is task.toml. The keys and their defaults are those of harbor/models/task/config.py.
type harborConfig struct {
	Agent, Verifier, Solution harborPhase
	Environment               struct {
		harborNetwork
		Internet        *bool  `toml:"allow_internet"`
		Image           string `toml:"docker_image"`
		MemoryMB        int64  `toml:"memory_mb"`
		StorageMB       int64  `toml:"storage_mb"`
		Memory, Storage string
		OS, Workdir     string
		GPUs            int
		Servers         []map[string]any `toml:"mcp_servers"`
		Env             map[string]string
		Healthcheck     harborHealthcheck
	}
}

type harborHealthcheck struct {
	Command  string
	Interval float64 `toml:"interval_sec"`
	Timeout  float64 `toml:"timeout_sec"`
	Start    float64 `toml:"start_period_sec"`
	Retries  float64
}

// totalTimeout returns how long the start period and all attempts can take together.
func (h harborHealthcheck) totalTimeout() time.Duration {
	attempt := cmp.Or(h.Interval, 5) + cmp.Or(h.Timeout, 30)
	return seconds(h.Start + cmp.Or(h.Retries, 3)*attempt)
}

// harborIgnored are the keys of task.toml that change nothing in a sandbox, with all keys below them.
var harborIgnored = strings.Fields(`version schema_version task metadata source artifacts multi_step_reward_strategy
	environment.build_timeout_sec environment.cpus environment.gpu_types environment.skills_dir
	environment.healthcheck.start_interval_sec environment.mcp_servers`)

func readHarborConfig(files fs.FS) (c harborConfig, err error) {
	text, err := taskfolder.Text(files, taskfolder.HarborFile)
	if err != nil {
		return c, err
	}
	keys, err := toml.Decode(text, &c)
	if err != nil {
		return c, err
	}
	separateVerifier := c.Verifier.Mode != "" && c.Verifier.Mode != "shared" || keys.IsDefined("verifier", "environment")
	thirdUser := c.Verifier.User != nil && !slices.Contains([]string{"root", "0", c.Agent.user()}, c.Verifier.user())
	switch e := c.Environment; {
	case e.GPUs > 0:
		return c, unsupported("GPUs (environment.gpus)")
	case len(e.Servers) > 0:
		return c, unsupported("MCP servers (environment.mcp_servers)")
	case e.OS != "" && !strings.EqualFold(e.OS, "linux"):
		return c, unsupported(fmt.Sprintf("the system %q (environment.os)", e.OS))
	case separateVerifier:
		return c, unsupported("a separate container for the verifier (verifier.environment_mode)")
	case thirdUser:
		return c, unsupported("a verifier.user that is neither root nor the agent's")
	}
	// A key that focus does not know could change the verdict, so the task is refused and not played without it.
	for _, key := range keys.Undecoded() {
		if !slices.ContainsFunc(harborIgnored, func(known string) bool { return strings.HasPrefix(key.String()+".", known+".") }) {
			return c, unsupported("the key " + key.String())
		}
	}
	return c, nil
}

func (t *Task) readHarbor(files fs.FS) error {
	c, err := readHarborConfig(files)
	e := c.Environment
	env, errEnv := expandVariables(e.Env)
	testEnv, errTest := expandVariables(c.Verifier.Env)
	memory, errMemory := parseSize(e.Memory)
	disk, errDisk := parseSize(e.Storage)
	if err := cmp.Or(err, errEnv, errTest, errMemory, errDisk, t.readHarborNetwork(c)); err != nil {
		return fmt.Errorf("%s: %w", taskfolder.HarborFile, err)
	}
	if _, err := taskfolder.Text(files, "tests/test.sh"); errors.Is(err, fs.ErrNotExist) {
		return err
	}
	t.Kind = Harbor
	t.AgentTime = seconds(c.Agent.Seconds)
	t.testTimeout = cmp.Or(seconds(c.Verifier.Seconds), t.testTimeout)
	if err := t.readHarborImage(files, e.Image); err != nil {
		return err
	}
	t.Limits.Memory = cmp.Or(e.MemoryMB<<20, memory, t.Limits.Memory)
	t.Limits.Disk = cmp.Or(e.StorageMB<<20, disk)
	t.env = append(t.env, env...)
	t.dir = cmp.Or(e.Workdir, t.dir)
	t.user = cmp.Or(c.Agent.user(), t.user)
	t.health = e.Healthcheck.Command
	t.healthTimeout = e.Healthcheck.totalTimeout()
	t.folders = append(t.folders, harborLogs, "/logs/agent", "/logs/artifacts")
	t.readHarborSolution(files, c.Solution)
	test := bash("/tests/test.sh", t.testTimeout)
	test.Env = testEnv
	if c.Verifier.user() != c.Agent.user() {
		// The verifier then names root or no user, because readHarborConfig refuses a third user.
		test = asRoot(test)
	}
	t.test = func(ctx context.Context, box *sandbox.Box) (report, error) {
		return t.testHarbor(ctx, box, files, test)
	}
	return nil
}

// readHarborSolution reads the reference, which is played as in harbor/agents/oracle.py.
func (t *Task) readHarborSolution(files fs.FS, phase harborPhase) {
	const script = "solution/solve.sh"
	if !taskfolder.Has(files, script) {
		return
	}
	t.Solution, _ = taskfolder.Text(files, script) // a script that is not UTF-8 can still be played
	env, err := expandVariables(phase.Env)
	if err != nil {
		// Only the reference needs a variable of the host, such as an API key. The model can play without it.
		return
	}
	t.solve = func(ctx context.Context, box *sandbox.Box) error {
		if err := errors.Join(putFolder(ctx, box, "/solution", files, "solution"), putScript(ctx, box, "/"+script, files, script)); err != nil {
			return err
		}
		solve := bash("/"+script, t.solveTimeout())
		solve.Env = append([]string{"DEBIAN_FRONTEND=noninteractive"}, env...)
		_, err := box.Run(ctx, solve)
		return err
	}
}

// readHarborImage reads the folder environment. ref is the key docker_image, which comes before a Dockerfile.
func (t *Task) readHarborImage(files fs.FS, ref string) error {
	// This is the command in harbor/environments/docker/docker-compose-build.yaml. It replaces that of the image.
	t.command = []string{"sh", "-c", keepAlive}
	hasDockerfile := taskfolder.Has(files, "environment/Dockerfile")
	hasCompose := taskfolder.Has(files, "environment/docker-compose.yaml")
	if hasDockerfile {
		folder, err := fs.Sub(files, "environment")
		if err != nil {
			return err
		}
		t.Image = Image{Context: folder, Dockerfile: "Dockerfile"}
	}
	if hasCompose {
		if err := t.readCompose(files, "environment/docker-compose.yaml"); err != nil {
			return err
		}
	}
	if ref != "" {
		t.Image = Image{Ref: ref}
	}
	if !hasDockerfile && !hasCompose && taskfolder.Has(files, "environment") {
		// No build puts these files into the image, so they are copied into the working folder.
		t.copies = append(t.copies, fileCopy{files, "environment", "."})
	}
	return nil
}
