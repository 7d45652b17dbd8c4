package termtask

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/BurntSushi/toml"

	"focus/internal/sandbox"
	"focus/internal/task/taskfolder"
	"focus/internal/text/lazyregexp"
)

// harborConfig is the task.toml of a Harbor task. The keys and their defaults come from harbor/models/task/config.py in
// Harbor 0.32.0.
type harborConfig struct {
	environment     harborEnvironment
	agent, verifier harborPhase
	// hooks are the commands of verifier.collect, which run after the model and before the tests.
	hooks []harborHook
	// solutionEnv has the variables of the reference solution. They are left unresolved, because only the reference
	// solution needs them.
	solutionEnv map[string]string
	unknownKeys []string
	// separate describes the verifier's own container. It is nil if the tests run in the model's sandbox. Otherwise
	// only the artifacts reach the tests.
	separate  *separateVerifier
	artifacts []any
}

// harborPhase is the section `agent` or `verifier` of task.toml.
type harborPhase struct {
	timeout time.Duration
	user    string
	env     []string
	network networkPolicy
}

type harborEnvironment struct {
	image, workdir string
	limits         sandbox.Limits
	env            []string
	network        networkPolicy
	health         healthcheck
	// section has the keys of this section of task.toml as they are written.
	section map[string]any
}

// harborHook is an entry of verifier.collect in task.toml: a command that runs after the model and before the tests.
type harborHook struct {
	command, user, service string
	timeout                time.Duration
}

// readHarborConfig reads the task.toml of a Harbor task. It decodes the file into root, which must be empty.
func readHarborConfig(files fs.FS, root *table) (c harborConfig, err error) {
	text, err := taskfolder.Text(files, taskfolder.HarborFile)
	if err != nil {
		return c, err
	}
	if _, err := toml.Decode(text, &root.values); err != nil {
		return c, err
	}
	c.artifacts = listOf[any](root, "artifacts", "a list")
	// These keys only describe the task, and change nothing in how it runs.
	root.skip("version", "schema_version", "task", "metadata", "source", "multi_step_reward_strategy")
	if len(root.sectionList("steps")) > 0 {
		root.refuse("steps", "a task with several steps")
	}
	c.environment = readHarborEnvironment(root.section("environment"))
	// As in resolve_trial_network_plan of harbor/trial/network_policy.py, the agent and the verifier can narrow or
	// widen the environment's network policy.
	baseline := c.environment.network
	c.agent = readHarborPhase(root.section("agent"), 0, baseline)
	verifier := root.section("verifier")
	c.separate = readSeparateVerifier(verifier, c.environment)
	if c.separate != nil {
		verifier.needRented("environment_mode", "a separate container for the verifier")
		baseline = c.separate.network
	}
	c.verifier = readHarborPhase(verifier, 10*time.Minute, baseline)
	c.verifier.env = verifier.resolvedVariables()
	c.hooks = readHarborHooks(verifier)
	if verifier.values["restart_environment"] == false {
		// Harbor does not know this key either. It asks for nothing, and OpenThoughts-Agent has it in every task.
		verifier.skip("restart_environment")
	}
	c.solutionEnv = root.section("solution").variables()
	c.unknownKeys = root.unknownKeys()
	return c, root.firstError()
}

func readHarborPhase(section *table, timeout time.Duration, baseline networkPolicy) harborPhase {
	return harborPhase{timeout: section.timeLimit("timeout_sec", timeout), user: section.user(), network: section.network(baseline)}
}

func readHarborHooks(verifier *table) (hooks []harborHook) {
	for _, entry := range verifier.sectionList("collect") {
		hook := harborHook{entry.text("command"), entry.user(), entry.text("service"), entry.timeLimit("timeout_sec", time.Minute)}
		if !hook.inMain() {
			entry.needRented("service", "several containers")
		}
		hooks = append(hooks, hook)
	}
	return hooks
}

func readHarborEnvironment(section *table) (e harborEnvironment) {
	e.section = map[string]any{}
	for key, value := range section.values {
		if keys, ok := value.(map[string]any); ok {
			value = maps.Clone(keys) // copy the keys, because reading a key removes it
		}
		e.section[key] = value
	}
	if section.number("gpus", 0) > 0 {
		section.needRented("gpus", "GPUs")
	}
	if section.take("tpu") != nil {
		section.needRented("tpu", "TPUs")
	}
	if len(section.sectionList("mcp_servers")) > 0 {
		section.refuse("mcp_servers", "MCP servers")
	}
	if section.text("skills_dir") != "" {
		// Harbor also refuses such a task for an agent that does not load skills.
		section.refuse("skills_dir", "skills")
	}
	if system := section.text("os"); system != "" && !strings.EqualFold(system, "linux") {
		section.refuse("os", fmt.Sprintf("the system %q", system))
	}
	// Ignore these keys: a build that takes long only costs time, and gpu_types matters only with the key gpus.
	section.skip("build_timeout_sec", "gpu_types")
	e.image = section.text("docker_image")
	e.workdir = section.text("workdir")
	e.limits.CPUs = section.cpus()
	e.limits.Memory = section.size("memory")
	e.limits.Disk = section.size("storage")
	e.env = section.resolvedVariables()
	// The older key allow_internet counts only in the absence of network_mode.
	e.network = section.network(networkPolicy{restricted: !section.flag("allow_internet", true)})
	e.health = readHarborHealthcheck(section.section("healthcheck"))
	return e
}

// readHarborHealthcheck reads the healthcheck in task.toml. Its time limit is the start period plus the time of all
// attempts.
func readHarborHealthcheck(section *table) healthcheck {
	section.skip("start_interval_sec")
	attempt := section.number("interval_sec", 5) + section.number("timeout_sec", 30)
	total := section.number("start_period_sec", 0) + max(1, section.number("retries", 3))*attempt
	return healthcheck{section.text("command"), seconds(total)}
}

// size reads a size in bytes from a key of task.toml such as memory_mb, or from the older key memory, which has a unit.
func (t *table) size(name string) int64 {
	const maxMegabytes = 1 << 40
	bytes := int64(min(t.number(name+"_mb", 0), maxMegabytes)) << 20
	// Harbor ignores the older key, such as memory, unless it is a text.
	text, _ := t.take(name).(string)
	older, err := parseSize(text)
	if err != nil {
		t.fail(fmt.Errorf("%s%s: %w", t.prefix, name, err))
	}
	if bytes != 0 && older != 0 && bytes>>20 != older>>20 {
		t.bad(name, text, "the same size as "+name+"_mb")
	}
	return cmp.Or(bytes, older)
}

// variables reads the environment variables under the key `env` of a section of task.toml.
func (t *table) variables() map[string]string {
	section := t.section("env")
	values := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(section.values)) {
		values[name] = section.text(name)
	}
	return values
}

func (t *table) resolvedVariables() []string {
	env, err := resolveHarborVariables(t.variables())
	if err != nil {
		t.fail(fmt.Errorf("%senv.%w", t.prefix, err))
	}
	return env
}

var harborTemplate = lazyregexp.New(`^\$\{[^}:]+(:-(.*))?\}$`)

// resolveHarborVariables returns NAME=value in the order of the names, as resolve_env_vars in harbor/utils/env.py
// does on a host without variables. Only a whole value is a template, so "${HOME}/bin" stays as it is.
func resolveHarborVariables(values map[string]string) (env []string, err error) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := values[name]
		if m := harborTemplate.FindStringSubmatch(value); m != nil {
			if m[1] == "" {
				return nil, needsHostVariable(name, value)
			}
			value = m[2]
		}
		env = append(env, name+"="+value)
	}
	return env, nil
}
