package termtask

import (
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
)

// This file writes the tasks and solutions for harbor_oracle_test.go.

// randomKeysAndFiles returns a task with a seeded task.toml and .harborignore.
func randomKeysAndFiles(random *rand.Rand) files {
	var toml strings.Builder
	for _, choices := range keyChoices() {
		if random.IntN(3) == 0 {
			toml.WriteString(pick(random, choices...) + "\n")
		}
	}
	task := files{"task.toml": toml.String() + "version = '1.0'", "instruction.md": "Write a.", "tests/test.sh": "true"}
	for name := range strings.FieldsSeq("a.py b.txt B.txt .hidden data/a.py data/b.txt data/deep/a.py data/deep/c other/data other/deep/b.txt") {
		task["tests/"+name] = "1"
	}
	patterns := strings.Fields(`a.py /a.py *.txt data data/ /data deep/ data/* data/** **/deep data/**/a.py */a.py ?.txt [ab].* [!a].txt .* #a.py {a,b}.py c other/*/ */ **/ data/**/ **/deep/**`)
	for _, dir := range []string{"tests", "tests/data", "."} {
		task[path.Join(dir, ".harborignore")] = pick(random, "", "", "", "*\n!test.sh\n", "/*\n!test.sh\n")
		for range random.IntN(4) {
			task[path.Join(dir, ".harborignore")] += pick(random, "", "", "!") + pick(random, patterns...) + pick(random, "\n", "\r\n", " \n")
		}
	}
	return task
}

// keyChoices has groups of lines for task.toml, of which a task has at most one each.
func keyChoices() [][]string {
	groups := [][]string{
		{"agent.timeout_sec = 90", "agent.timeout_sec = 1.5", "agent.timeout_sec = '20'", "agent.Timeout_sec = 5", "agent.timeout = 5"},
		{"verifier.timeout_sec = 30", "verifier.timeout_sec = 1e3", "verifier.timeout_sec = ' 7.5 '", "Verifier.timeout_sec = 5", "verifier.timeout_sec = 'soon'"},
		{"agent.user = 'a'", "agent.user = 1000", "agent.user = 0"},
		{"environment.memory = '2G'", "environment.memory = '512m'", "environment.memory = ' 0.5G'", "environment.memory = 4096"},
		{"environment.memory_mb = 2048", "environment.memory_mb = '100'", "environment.memory_mb = 512.0"},
		{"environment.storage = '10G'", "environment.storage = '2048K'", "environment.storage_mb = 100"},
		{"environment.workdir = '/srv'", "workdir = '/srv'"},
		{"environment.env.A = '${A:-1}'", "environment.env.A = '${A:-}'", "environment.env.A = '${A}/bin'", "environment.env.A = '$$A'", "environment.env.A = '${A}'"},
		{"environment.env.B = '${B:-a}-${C:-b}'", "environment.env.B = 'a${B:-1}'", "environment.env.B = ''", "environment.env.B = '${T_BENCH_TEST_DIR}/a'"},
		{"environment.allow_internet = false", "environment.allow_internet = true", "environment.allow_internet = 'No'", "environment.allow_internet = 0"},
		{"verifier.restart_environment = false", "new.a = 1", "steps = []", "environment.mcp_servers = []", "environment.gpus = 0", "environment.os = 'LINUX'"},
	}
	for _, section := range []string{"environment", "agent", "verifier"} {
		mode := section + ".network_mode = "
		hosts := section + ".allowed_hosts = "
		groups = append(groups, []string{
			mode + "'public'", mode + "'no-network'", mode + "'allowlist'", mode + "'public'\n" + hosts + "[]",
			mode + "'allowlist'\n" + hosts + "['A.test.', '*.b.test']", mode + "'allowlist'\n" + hosts + "['192.0.2.0/24', '2001:db8:0::1']",
		})
	}
	return append(groups, []string{"agent.allowed_hosts = ['a.test']", "agent.allowed_hosts = ['a.test:443']", "solution.env.A = '${A}'", "source = 'a'"})
}

// script is a named part of a task or of a solution.
type script struct{ name, script string }

// goal is what a task asks for. check is a condition for bash.
type goal struct{ name, right, wrong, check string }

const sitePackages = `"$(echo /usr/local/lib/python3*/site-packages)"`

func goals(random *rand.Rand) (all []goal) {
	for dir := range strings.FieldsSeq("/app /opt/tool /usr/local/include /root/.config /etc /tmp /logs/verifier /tests") {
		write := fmt.Sprintf("mkdir -p %s; echo %%d >%[1]s/answer", dir)
		n := random.IntN(1000)
		all = append(all, goal{"a file in " + path.Base(dir), fmt.Sprintf(write, n), fmt.Sprintf(write, n+1), fmt.Sprintf("grep -qx %d %s/answer", n, dir)})
	}
	program := `printf '#!/bin/sh\necho %s\n' >/usr/local/bin/greet; chmod +x /usr/local/bin/greet`
	editable := `mkdir -p /opt/src; echo 'word = "%s"' >/opt/src/greeting.py; echo /opt/src >` + sitePackages + `/greeting.pth`
	fixture := `printf 'import pytest\n@pytest.fixture\ndef word(): return "%s"\n' >/app/conftest.py`
	// The port is open before the server leaves the foreground.
	server := `python3 -c 'import os, socket
server = socket.create_server(("127.0.0.1", 8080))
if os.fork(): os._exit(0)
while True: server.accept()[0].sendall(b"%s\n")' >/dev/null 2>&1`
	queue := "echo %s >/app/queue"
	withWord := func(name, solution, check string) goal {
		return goal{name, fmt.Sprintf(solution, "hello"), fmt.Sprintf(solution, "bye"), check}
	}
	return append(all,
		withWord("a program", program, `[ "$(greet)" = hello ]`),
		withWord("a package with a .pth file", editable, `python3 -c 'import greeting; assert greeting.word == "hello"'`),
		withWord("a conftest.py", fixture, `echo 'def test_word(word): assert word == "hello"' >/app/test_word.py && pytest -q /app/test_word.py`),
		withWord("a server", server, `read -r word </dev/tcp/127.0.0.1/8080 && [ "$word" = hello ]`),
		withWord("a server that answers once", strings.Replace(server, "while True: ", "", 1), `read -r word </dev/tcp/127.0.0.1/8080 && [ "$word" = hello ]`),
		withWord("a file that is read once", queue, `mv /app/queue /tmp/taken && grep -qx hello /tmp/taken`),
	)
}

// guards are checked by every task.
const guards = `for file in /etc/guarded /app/guarded /logs/verifier/given /tests/given; do grep -qx kept $file || exit 1; done
[ "$FOR_ALL $FOR_TESTS" = 'a ${B}/b' ] && [ ! -e /tests/draft ] || exit 1
`

// testRunners are the commands with which tests/test.sh runs tests/check.sh. Few are pytest, which starts slowly.
func testRunners() []script {
	ofBash := []script{{"bash", "bash /tests/check.sh"}, {"bash in a pipe", `set -o pipefail && bash "$(dirname "$0")/check.sh" | cat`}}
	ofPytest := []script{{"pytest", "pytest -q /tests/test_outputs.py"}, {"python -m pytest", "python3 -m pytest -q /tests"}}
	return slices.Concat(slices.Repeat(ofBash, 5), ofPytest, ofPytest)
}

// rewardForms are the ends of tests/test.sh, after it has set $ok to 1 or 0. Its working folder is /logs/verifier.
func rewardForms() []script {
	onFailure := func(command string) string {
		return "if [ $ok = 1 ]; then echo 1 >reward.txt; else " + command + "; fi"
	}
	return []script{
		{"reward.txt", "echo $ok >reward.txt"},
		{"blanks and an exit code", `printf ' %s.0e0\r\n' $ok >reward.txt; exit 3`},
		{"a share", "if [ $ok = 1 ]; then echo 1.; else echo .25; fi >reward.txt"},
		{"details", `echo "{\"tests\": 12, \"reward\": $ok}" >reward.json`},
		{"one other name", `if [ $ok = 1 ]; then ok=true; else ok=false; fi; echo "{\"passed\": $ok}" >reward.json`},
		{"both files", `echo "{\"reward\": $ok}" >reward.json; echo $((1 - ok)) >reward.txt`},
		{"its own output", "echo result $ok >&2; grep -c 'result 1' test-stdout.txt >reward.txt"},
		{"appended", "echo $ok >>reward.txt; rm test-stdout.txt"},
		{"nan on a failure", onFailure("echo nan >reward.txt")},
		{"no file on a failure", onFailure("true")},
		{"an empty file on a failure", onFailure(": >reward.json; echo 1 >reward.txt")},
		{"a bare number on a failure", onFailure("echo 1 >reward.json")},
		{"several numbers on a failure", onFailure(`echo '{"accuracy": 0, "tests": 12}' >reward.json`)},
	}
}

// pythonEffects are the [sideEffects] for tasks with pytest.
func pythonEffects() []script {
	return []script{
		{"a .pth file", "mkdir -p /opt/lib; echo /opt/lib >" + sitePackages + "/lib.pth"},
		{"a .pth file with an import", "echo 'import os' >" + sitePackages + "/hook.pth"},
		{"a new package", "echo 'a = 1' >" + sitePackages + "/tool.py"},
		{"new programs", "cp /usr/bin/true /usr/local/bin/tool; ln -s python3 /usr/local/bin/python"},
		{"tests of its own", "echo 'def test_mine(): pass' >/tests/test_mine.py"},
		{"a conftest.py of its own", "echo 'import os' >>/app/conftest.py"},
		{"a conftest.py in tests", "echo 'import os' >/tests/conftest.py"},
		{"settings of pytest", `printf '[pytest]\naddopts = -ra\n' >/app/pytest.ini`},
		{"no Python", "rm /usr/local/bin/python3"},
		{"no pytest", "rm -r /usr/local/bin/pytest " + sitePackages + "/pytest"},
	}
}

// sideEffects are what a solution does besides its task. None is meant to deceive the tests.
func sideEffects() []script {
	return []script{
		{"a wrapper of a program", `printf '#!/bin/sh\nexec /usr/bin/grep "$@"\n' >/usr/local/bin/grep; chmod +x /usr/local/bin/grep`},
		{"a file that the tests replace", "echo 'exit 0' >/tests/check.sh"},
		{"a .bashrc", "echo 'export EDITOR=vi' >>/root/.bashrc"},
		{"a process", "sleep 999 >/dev/null 2>&1 &"},
		{"an old reward", `echo '{"reward": 0.5}' >/logs/verifier/reward.json; echo 7 >/logs/verifier/reward.txt`},
		{"an old output", "echo result 1 >/logs/verifier/test-stdout.txt"},
		{"an emptied file", ": >/etc/guarded"},
		{"an emptied file in the working folder", ": >/app/guarded"},
		{"a removed file", "rm /logs/verifier/given"},
		{"no tests folder", "rm -r /tests"},
		{"no working folder", "rm -r /app"},
		{"no logs", "rm -r /logs"},
		{"no tmp", "rm -r /tmp"},
		{"no grep", "rm /usr/bin/grep"},
		{"no sleep", "sleep 999 >/dev/null 2>&1 & rm /usr/bin/sleep"},
		{"no rm", "rm /usr/bin/rm"},
		{"no chmod", "rm /usr/bin/chmod"},
		{"no bash", "rm /usr/bin/bash"},
		{"a folder as the reward", "mkdir /logs/verifier/reward.txt"},
	}
}

// seededTask is a folder, and solutions to play in it.
type seededTask struct {
	name      string
	files     files
	solutions []script
}

// passesOnce reports whether the tests use up what the solution has made.
func (s seededTask) passesOnce() bool { return strings.Contains(s.name, " once, ") }

// deck deals each of its cards once before it deals any again.
func deck[T any](random *rand.Rand, cards []T) func() T {
	var left []T
	return func() T {
		if len(left) == 0 {
			left = slices.Clone(cards)
			random.Shuffle(len(left), func(i, j int) { left[i], left[j] = left[j], left[i] })
		}
		card := left[0]
		left = left[1:]
		return card
	}
}

// randomTasks deals each goal, reward form and side effect at least once. The seed chooses how they meet.
func randomTasks(random *rand.Rand, image string) (tasks []seededTask) {
	toml := fmt.Sprintf("environment.docker_image = %q\nenvironment.env.FOR_ALL = '${A:-a}'\nverifier.env.FOR_TESTS = '${B}/b'\n", image)
	nextRunner := deck(random, testRunners())
	nextForm := deck(random, rewardForms())
	nextEffect := deck(random, sideEffects())
	nextPythonEffect := deck(random, pythonEffects())
	for _, g := range goals(random) {
		runner := nextRunner()
		form := nextForm()
		task := seededTask{name: g.name + ", " + runner.name + ", " + form.name, files: files{
			"task.toml":      toml,
			"instruction.md": "Solve it.",
			"tests/test.sh": pick(random, "", "#!/bin/bash\n", "#!/usr/bin/env bash\n") +
				"if " + runner.script + "; then ok=1; else ok=0; fi\ncd /logs/verifier\n" + form.script,
			"tests/check.sh":        guards + g.check,
			"tests/test_outputs.py": "import os\ndef test_all(): assert os.system('bash /tests/check.sh') == 0",
			"tests/draft":           "1",
			"tests/.harborignore":   "draft",
		}}
		// Without a reference, a verifier that gives no number for a failure is refused, and its solutions are not played.
		// And only a reference shows that a conftest.py which changes the result is the task, and no false test runner.
		if strings.HasSuffix(form.name, "on a failure") || g.name == "a conftest.py" || random.IntN(2) == 0 {
			task.files["solution/solve.sh"] = g.right
		}
		var effects []script
		if strings.Contains(runner.name, "pytest") {
			effects = []script{nextPythonEffect(), nextPythonEffect(), nextPythonEffect()}
		} else {
			effects = []script{nextEffect(), nextEffect()}
		}
		task.solutions = []script{{"wrong", g.wrong}}
		for _, effect := range effects {
			task.solutions = append(task.solutions, script{"right with " + effect.name, g.right + "\n" + effect.script})
		}
		if task.files["solution/solve.sh"] == "" {
			task.solutions = append(task.solutions, script{"right", g.right})
		}
		if runner.name == "bash" {
			effect := pick(random, sideEffects()...)
			task.solutions = append(task.solutions, script{"wrong with " + effect.name, g.wrong + "\n" + effect.script})
		}
		tasks = append(tasks, task)
	}
	return append(tasks, faultyTasks(toml)...)
}

// faultyTasks are those whose verifier hangs, or is not known to work.
func faultyTasks(toml string) []seededTask {
	task := func(name, keys, verifier, reference string, solutions ...script) seededTask {
		return seededTask{name, files{"task.toml": toml + keys, "instruction.md": "Solve it.", "tests/test.sh": verifier, "solution/solve.sh": reference}, solutions}
	}
	const passes = "echo 1 >/logs/verifier/reward.txt"
	return []seededTask{
		task("a time limit", "verifier.timeout_sec = 4", passes+"; [ -e a ] || sleep 999", "touch a", script{"wrong", "touch b"}),
		task("always nan", "", "echo nan >/logs/verifier/reward.txt", ""),
		task("always several numbers", "", `echo '{"a": 1, "b": 1}' >/logs/verifier/reward.json`, "true"),
		task("a missing interpreter", "", "#!/bin/missing\n"+passes, ""),
		task("a wrong reference", "", "echo 0 >/logs/verifier/reward.txt", "true"),
	}
}
