package termtask

import (
	"io/fs"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
	"focus/rollout"
)

func TestWhatCannotBePlayedIsRefusedByName(t *testing.T) {
	toml := func(text string) string { return harborRow(t, files{"task.toml": text}) }
	compose := func(service string) string {
		return terminalBenchRow(t, files{"docker-compose.yaml": "services: {client: " + service + "}", "data": "1"})
	}
	for _, c := range []struct{ name, row, want string }{
		{"a test that is a list", `{"test": ["a"]}`, `test is ["a"], and must be a text`},
		{"the first of two bad columns", `{"image": 1, "test": 2}`, "image is 1"},
		{"a time in words", `{"test_timeout": "soon"}`, "seconds above 0"},
		{"a time of 0", `{"test_timeout": 0}`, "seconds above 0"},
		{"a time out of range", `{"test_timeout": "1e999"}`, "seconds above 0"},
		{"a relative folder", `{"workdir": "app"}`, "no absolute path"},
		{"R2E-Gym", `{"expected_output_json": "{}"}`, "R2E-Gym"},
		{"a folder that is no list", `{"task_folder": 1}`, "no list of files"},

		{"SWE tests of Go", `{"FAIL_TO_PASS": ["TestGo"]}`, `the tests of this row, such as "TestGo"`},
		{"SWE without tests", `{"FAIL_TO_PASS": "[]"}`, "FAIL_TO_PASS has no test"},
		{"SWE tests in one text", `{"FAIL_TO_PASS": "a.py::b"}`, "a list of texts"},
		{"SWE tests that are numbers", `{"FAIL_TO_PASS": [1]}`, "a list of texts"},

		{"Harbor with a GPU", toml("[environment]\ngpus = 1"), "GPUs"},
		{"Harbor with an MCP server", toml("[[environment.mcp_servers]]\nname = 'a'"), "MCP servers"},
		{"Harbor on Windows", toml("[environment]\nos = 'windows'"), `"windows"`},
		{"Harbor with a separate verifier", toml("[verifier]\nenvironment_mode = 'separate'"), "a separate container"},
		{"Harbor with an image for the verifier", toml("[verifier.environment]\ndocker_image = 'a'"), "a separate container"},
		{"Harbor with a TPU", toml("environment.tpu = {type = 'v4', topology = '2x2'}"), "TPUs (environment.tpu)"},
		{"Harbor with skills", toml("environment.skills_dir = '/skills'"), "skills (environment.skills_dir)"},
		{"Harbor with a hook in another container", toml("[[verifier.collect]]\nservice = 'db'"), "several containers (verifier.collect.service)"},
		{"Harbor with an earlier conversation", harborRow(t, files{"trajectory.json": "{}"}), "trajectory.json"},
		{"Harbor with a number in words", toml("[environment]\ngpus = 'one'"), `task.toml: environment.gpus is "one", and must be a number`},
		{"Harbor with a negative number", toml("environment.memory_mb = -1"), `environment.memory_mb is "-1"`},
		{"Harbor with nan", toml("agent.timeout_sec = nan"), `agent.timeout_sec is "NaN"`},
		{"Harbor with no time", toml("verifier.timeout_sec = 0"), "must be seconds above 0"},
		{"Harbor with a number as a variable", toml("verifier.env.A = 1"), `verifier.env.A is "1", and must be a text`},
		{"Harbor with a number as a host", toml("agent.allowed_hosts = [1]"), "agent.allowed_hosts"},
		{"Harbor with a text as a section", toml("agent = 'a'"), "must be a table"},
		{"Harbor with a word as a flag", toml("environment.allow_internet = 'maybe'"), "must be true or false"},
		{"Harbor with two sizes", toml("environment = {memory = '1G', memory_mb = 512}"), "the same size as memory_mb"},
		{"Harbor with CRLF in the tests", harborRow(t, files{"tests/test.sh": "#!/bin/bash\r\n"}), "tests/test.sh has the line ends of Windows"},
		{"Harbor with CRLF in the reference", harborRow(t, files{"solution/solve.sh": "a\r\n"}), "solution/solve.sh has the line ends of Windows"},
		{"Harbor with a secret for the verifier", toml("[verifier.env]\nKEY = '${KEY}'"), "KEY needs ${KEY} of the host"},
		{"Harbor with a secret for the model", toml("[environment.env]\nKEY = '${KEY}'"), "KEY needs ${KEY} of the host"},
		{"Harbor with a bad memory", toml("[environment]\nmemory = 'much'"), `"much" is no size`},
		{"Harbor with a bad disk", toml("[environment]\nstorage = '1.2.3G'"), `"1.2.3G" is no size`},
		{"Harbor with an unknown network mode", toml("agent.network_mode = 'off'"), `agent.network_mode is "off"`},
		{"Harbor with hosts and no mode", toml("environment.allowed_hosts = ['a.test']"), "environment.allowed_hosts needs"},
		{"Harbor with a URL as a host", toml("verifier = {network_mode = 'allowlist', allowed_hosts = ['http://a.test']}"), `verifier.allowed_hosts has "http://a.test"`},
		{"Harbor without tests", harborRow(t, files{"tests/test.sh": ""}), "tests/test.sh: file does not exist"},
		{"Harbor with a database", harborRow(t, files{"environment/docker-compose.yaml": "services: {db: {image: db}}"}), "several containers (db, main)"},

		{"Terminal-Bench with another parser", terminalBenchRow(t, files{"task.yaml": "{instruction: a, parser_name: swebench}"}), `parser_name "swebench"`},
		{"Terminal-Bench with a wrong type", terminalBenchRow(t, files{"task.yaml": "{instruction: a, max_test_timeout_sec: soon}"}), "task.yaml: yaml:"},
		{"Terminal-Bench without tests", terminalBenchRow(t, files{"run-tests.sh": ""}), "run-tests.sh: file does not exist"},
		{"Terminal-Bench with CRLF in the tests", terminalBenchRow(t, files{"run-tests.sh": "a\r\n"}), "run-tests.sh has the line ends of Windows"},
		{"Terminal-Bench with CRLF in the reference", terminalBenchRow(t, files{"solution.sh": "a\r\n"}), "solution.sh has the line ends of Windows"},
		{"Terminal-Bench with a bad solution", terminalBenchRow(t, files{"solution.sh": "", "solution.yaml": "a: b"}), "solution.yaml: yaml:"},

		{"compose that is no YAML", compose("["), "docker-compose.yaml: yaml:"},
		{"compose that is not UTF-8", compose("\xff"), "docker-compose.yaml is not UTF-8"},
		{"compose with a wrong type", compose("{volumes: 1}"), "docker-compose.yaml: yaml:"},
		{"compose with two services", compose("{}, db: {}"), "several containers (client, db)"},
		{"compose with gpus", compose("{gpus: all}"), "GPUs"},
		{"compose with devices", compose("{deploy: {resources: {reservations: {devices: [a]}}}}"), "GPUs"},
		{"compose with privileges", compose("{privileged: true}"), "the key privileged"},
		{"compose on the host's network", compose("{network_mode: host}"), `the network_mode "host"`},
		{"compose with a secret", compose("{environment: ['KEY=${KEY}']}"), "of the host"},
		{"compose with a bad memory", compose("{mem_limit: much}"), "no size"},
		{"compose with a named volume", compose("{volumes: ['data:/data']}"), "the volume data:/data"},
		{"compose with a missing volume", compose("{volumes: ['./other:/data']}"), "the volume ./other:/data"},
		{"compose with a relative volume", compose("{volumes: ['./data:data']}"), "the volume ./data:data"},
		{"compose without its Dockerfile", compose("{build: .}"), "the Dockerfile of build"},
		{"compose that builds outside", compose("{build: ..}"), "the Dockerfile of build"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Read(rollout.Task{Row: []byte(c.row)})
			assert.ErrorContains(t, err, c.want)
		})
	}
}

func TestColumnsOfASimpleRow(t *testing.T) {
	task := read(t, `{" Image": " debian ", "WORKDIR": "/srv", "test_timeout": " 1.5", "test": "true", "solution": "a\r\nb\r\n", "setup": "x"}`)
	assert.Equal(t, Row, task.Kind)
	assert.Equal(t, Image{Ref: "debian"}, task.Image)
	assert.Equal(t, "/srv", task.dir)
	assert.Equal(t, 1500*time.Millisecond, task.testTimeout)
	assert.Equal(t, "a\nb", task.Solution)
	assert.Equal(t, "Write greet.\n", task.prompt)
	assert.True(t, task.Scored())
	assert.NotNil(t, task.solve)
	assert.NotNil(t, task.setUp)

	empty := read(t, `{"test": "", "solution": null, "FAIL_TO_PASS": null, "task_folder": "", "test_timeout": null}`)
	assert.Equal(t, Row, empty.Kind)
	assert.Equal(t, 10*time.Minute, empty.testTimeout)
	assert.False(t, empty.Scored())
	assert.Nil(t, empty.solve)
	assert.Nil(t, empty.setUp)
	assert.NotEqual(t, task.key, empty.key)
}

func TestKeysOfHarbor(t *testing.T) {
	task := read(t, harborRow(t, files{"task.toml": `
version = "1.0"
metadata = {author = "a"}
agent = {timeout_sec = 120, user = 1000}
verifier = {timeout_sec = 30, user = "root", environment_mode = "shared"}
[environment]
docker_image = "debian"
os = "Linux"
cpus = 2
gpus = 0
memory_mb = 512
storage = "1.5G"
workdir = "/srv"
env = {B = "${B:-two}", A = "${HOME}/$$"}
healthcheck = {command = "ready", start_period_sec = 7, retries = 2, interval_sec = 1, timeout_sec = 4}
`, "environment/Dockerfile": "FROM alpine"}))
	assert.Equal(t, Harbor, task.Kind)
	assert.Equal(t, 2*time.Minute, task.AgentTime)
	assert.Equal(t, 30*time.Second, task.testTimeout)
	assert.Equal(t, Image{Ref: "debian"}, task.Image)
	assert.Equal(t, sandbox.Limits{Memory: 512 << 20, Disk: 1536 << 20, CPUs: 2}, task.Limits)
	assert.Equal(t, "echo 1 >a", task.Solution)
	assert.Equal(t, container{
		dir:     "/srv",
		user:    "1000",
		env:     []string{"A=${HOME}/$$", "B=two"},
		command: []string{"sh", "-c", "sleep infinity"},
		folders: []string{"/logs/verifier", "/logs/agent", "/logs/artifacts"},
		health:  []healthcheck{{"ready", 17 * time.Second}},
	}, task.container)
	assert.Empty(t, task.Warnings)
}

func TestKeysThatHarborDoesNotKnowAreIgnored(t *testing.T) {
	for _, c := range []struct{ name, toml, key string }{
		{"at the top", "versions = 1", "versions"},
		{"in a section", "environment.healthcheck = {command = 'a', new = 1}", "environment.healthcheck.new"},
		{"a whole section", "[new]\na = 1\nb = 2", "new"},
		{"in capitals", "verifier.Timeout_Sec = 1", "verifier.Timeout_Sec"},
		{"a key of another section", "agent.env = {A = '${A}'}", "agent.env"},
		{"a restart", "verifier.restart_environment = true", "verifier.restart_environment"},
		{"no restart needs no warning", "verifier.restart_environment = false", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := read(t, harborRow(t, files{"task.toml": c.toml}))
			assert.Equal(t, 10*time.Minute, task.testTimeout)
			if c.key == "" {
				assert.Empty(t, task.Warnings)
				return
			}
			assert.Equal(t, []string{"task.toml: the key " + c.key + " is ignored, as in Harbor 0.32, which does not know it"}, task.Warnings)
		})
	}
}

func TestHarborWaitsForTheHealthcheckOfAComposeFile(t *testing.T) {
	for _, c := range []struct {
		name, check string
		want        []healthcheck
	}{
		{"a line", "{test: a $$B}", []healthcheck{{"a $B", 3 * time.Minute}}},
		{"words", "{test: [CMD, a, b c], interval: 1s, timeout: 2s, retries: 4, start_period: 1m}", []healthcheck{{"'a' 'b c' ", 72 * time.Second}}},
		{"a line in a list", "{test: [CMD-SHELL, a b]}", []healthcheck{{"a b", 3 * time.Minute}}},
		{"none", "{test: [NONE]}", nil},
		{"disabled", "{test: a, disable: true}", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			compose := "services: {main: {healthcheck: " + c.check + "}}"
			assert.Equal(t, c.want, read(t, harborRow(t, files{"environment/docker-compose.yaml": compose})).health)
			assert.Empty(t, read(t, terminalBenchRow(t, files{"docker-compose.yaml": compose})).health)
		})
	}
}

// The defaults are those of harbor/models/task/config.py.
func TestDefaultsOfHarbor(t *testing.T) {
	task := read(t, harborRow(t, files{"task.toml": "environment.healthcheck.command = 'a'", "environment/Dockerfile": "FROM alpine", "solution/solve.sh": ""}))
	assert.Zero(t, task.AgentTime)
	assert.Equal(t, 600*time.Second, task.testTimeout)
	assert.Equal(t, []healthcheck{{"a", 3 * (5 + 30) * time.Second}}, task.health)
	assert.Equal(t, "FROM alpine", dockerfileOf(t, task))
	assert.Zero(t, task.Limits)
	assert.Empty(t, task.copies)
	assert.Nil(t, task.solve)
}

func TestAReferenceThatNeedsASecretIsNotPlayed(t *testing.T) {
	task := read(t, harborRow(t, files{"task.toml": "[solution.env]\nKEY = '${KEY}'"}))
	assert.Nil(t, task.solve)
	assert.Equal(t, "echo 1 >a", task.Solution)
}

func TestComposeFileOfHarbor(t *testing.T) {
	task := read(t, harborRow(t, files{
		"task.toml":                       "[environment]\nstorage_mb = 64\nenv = {B = '2'}",
		"environment/docker-compose.yaml": "services: {main: {image: debian, user: me, working_dir: /srv, mem_limit: 1g, environment: {A: '1'}}}",
	}))
	assert.Equal(t, Image{Ref: "debian"}, task.Image)
	assert.Equal(t, sandbox.Limits{Memory: 1 << 30, Disk: 64 << 20}, task.Limits)
	assert.Equal(t, "me", task.user)
	assert.Equal(t, "/srv", task.dir)
	assert.Equal(t, []string{"A=1", "B=2"}, task.env)
	assert.Equal(t, []string{"sh", "-c", "sleep infinity"}, task.command)
	assert.Empty(t, task.copies)

	task = read(t, harborRow(t, files{"environment/docker-compose.yaml": "services: {main: {tty: true}}", "environment/Dockerfile": "FROM alpine"}))
	assert.Equal(t, "FROM alpine", dockerfileOf(t, task))
}

func TestKeysOfTerminalBench(t *testing.T) {
	task := read(t, terminalBenchRow(t, files{
		"task.yaml":  "{instruction: a, parser_name: pytest, max_agent_timeout_sec: 900, max_test_timeout_sec: 180, run_tests_in_same_shell: true}",
		"Dockerfile": "FROM alpine",
	}))
	assert.Equal(t, TerminalBench, task.Kind)
	assert.Equal(t, 15*time.Minute, task.AgentTime)
	assert.Equal(t, 3*time.Minute, task.testTimeout)
	assert.True(t, task.sameShell)
	assert.Equal(t, "touch a", task.Solution)
	assert.NotNil(t, task.solve)
	assert.Equal(t, "FROM alpine", dockerfileOf(t, task))
	assert.Equal(t, container{
		env:     []string{"TEST_DIR=/tests"},
		command: []string{"sh", "-c", "sleep infinity"},
		folders: []string{"/logs", "/agent-logs"},
	}, task.container)

	typed := read(t, terminalBenchRow(t, files{"solution.sh": "", "solution.yaml": "- command: touch a"}))
	assert.Equal(t, "- command: touch a", typed.Solution)
	assert.NotNil(t, typed.solve)
}

// The defaults are those of terminal_bench/handlers/trial_handler.py.
func TestDefaultsOfTerminalBench(t *testing.T) {
	task := read(t, terminalBenchRow(t, files{"solution.sh": ""}))
	assert.Equal(t, 360*time.Second, task.AgentTime)
	assert.Equal(t, 60*time.Second, task.testTimeout)
	assert.False(t, task.sameShell)
	assert.True(t, task.Scored())
	assert.Nil(t, task.solve)
	assert.Zero(t, task.Image)
}

func TestComposeFileOfTerminalBench(t *testing.T) {
	task := read(t, terminalBenchRow(t, files{"client/Other": "FROM alpine", "data/a": "1", "docker-compose.yaml": `
services:
  client:
    build: {context: client, dockerfile: ./Other, target: final, args: [V=1]}
    image: ${T_BENCH_TASK_DOCKER_CLIENT_IMAGE_NAME}
    container_name: ${T_BENCH_TASK_DOCKER_CLIENT_CONTAINER_NAME}
    entrypoint: /start --now
    command: [echo, $$HOME]
    environment:
      - DIR=${T_BENCH_TEST_DIR}
      - OF_THE_HOST
    deploy: {resources: {limits: {memory: 2GiB}}}
    volumes:
      - ${T_BENCH_TASK_LOGS_PATH}:${T_BENCH_CONTAINER_LOGS_PATH}
      - ./data:/data:ro
`}))
	assert.Equal(t, "FROM alpine", dockerfileOf(t, task))
	assert.Equal(t, "final", task.Image.Target)
	assert.Equal(t, []string{"V=1"}, task.Image.Args)
	assert.Equal(t, []string{"sh", "-c", `/start --now "$@"`, "sh"}, task.entrypoint)
	assert.Equal(t, []string{"echo", "$HOME"}, task.command)
	assert.Equal(t, []string{"TEST_DIR=/tests", "DIR=/tests"}, task.env)
	assert.Equal(t, int64(2<<30), task.Limits.Memory)
	require.Len(t, task.copies, 1)
	assert.Equal(t, "data", task.copies[0].from)
	assert.Equal(t, "/data", task.copies[0].to)

	for _, build := range []string{"client", "{dockerfile: client/Dockerfile}"} {
		t.Run("build: "+build, func(t *testing.T) {
			task := read(t, terminalBenchRow(t, files{"client/Dockerfile": "FROM debian", "docker-compose.yaml": "services: {client: {build: " + build + "}}"}))
			assert.Equal(t, "FROM debian", dockerfileOf(t, task))
		})
	}
}

func dockerfileOf(t *testing.T, task *Task) string {
	require.NotNil(t, task.Image.Context)
	text, err := fs.ReadFile(task.Image.Context, task.Image.Dockerfile)
	require.NoError(t, err)
	return string(text)
}

func TestSizes(t *testing.T) {
	for _, c := range []struct {
		text string
		want int64
	}{{"", 0}, {"100", 100}, {"100b", 100}, {"2k", 2048}, {" 3 MB ", 3 << 20}, {"0.5Gi", 1 << 29}, {"1T", 1 << 40}} {
		t.Run(c.text, func(t *testing.T) {
			got, err := parseSize(c.text)
			require.NoError(t, err)
			assert.Equal(t, c.want, got)
		})
	}
}

func TestTheFirstCommandOfAContainer(t *testing.T) {
	server := sandbox.Image{Entrypoint: []string{"/init"}, Cmd: []string{"serve"}}
	for _, c := range []struct {
		name      string
		container container
		image     sandbox.Image
		want      []string
	}{
		{"none", container{}, sandbox.Image{}, nil},
		{"that of the image", container{}, server, []string{"/init", "serve"}},
		{"a new command keeps the entrypoint", container{command: []string{"sh", "-c", "sleep infinity"}}, server, []string{"/init", "sh", "-c", "true"}},
		{"a new entrypoint drops the command", container{entrypoint: []string{"/other"}}, server, []string{"/other"}},
		{"only a sleep in a shell", container{command: []string{"sh", "-c", "sleep infinity"}}, sandbox.Image{}, nil},
		{"only a tail", container{}, sandbox.Image{Cmd: []string{"tail", "-f", "/dev/null"}}, nil},
		{"a server and a sleep", container{command: []string{"sh", "-c", "nginx; sleep infinity"}}, sandbox.Image{}, []string{"sh", "-c", "nginx; true"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, c.container.firstCommand(c.image))
		})
	}
}
