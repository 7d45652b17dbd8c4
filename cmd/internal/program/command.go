package program

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"focus/internal/client/child"
	"focus/internal/fault/secret"
	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
)

// maxWatched is the size in bytes up to which a script of a command is checked for changes in each rollout.
const maxWatched = 4 << 20

var pythonName = lazyregexp.New(`^python[\d.]*$`)

// command is an agent program that runs as a process. Its paths are absolute, because each rollout runs in another
// folder.
type command struct {
	// program has the words that start the program, such as an interpreter and a script. args are the further arguments
	// from the job.
	program, args []string
	env           []string
	// secrets masks the secret values among the variables of player.variables.
	secrets       *secret.Variables
	preset        preset
	code, watched child.Code
	// hostInterpreter says that the command runs in a sandbox with the Python or Node.js of the host.
	hostInterpreter bool
	// foundAt is when the command was looked up, which is before the first rollout.
	foundAt time.Time
	// mounts has the paths of the host that a sandbox needs. terminal is nil if the command runs on the host.
	mounts   []string
	terminal *sandbox.TaskOpener
}

// findCommand finds the program and its files on the host. env opens the sandboxes, and is nil if the command runs on
// the host.
func findCommand(ctx context.Context, c Config, job Job, env *sandbox.TaskOpener) (*command, error) {
	out := &command{preset: presets[c.Agent], watched: child.Code{}, terminal: env, foundAt: time.Now()}
	inSandbox := env != nil
	name, key := out.preset.Program, "agent"
	if len(c.Command) > 0 {
		name = c.Command[0]
		key = "command"
		out.args = slices.Clone(c.Command[1:])
	}
	if err := checkVariables(c, env); err != nil {
		return nil, err
	}
	for _, variable := range c.Variables {
		value, ok := os.LookupEnv(variable)
		if !ok {
			return nil, fmt.Errorf("variables: %s is not set in your environment", variable)
		}
		out.env = append(out.env, variable+"="+value)
	}
	out.secrets = secret.OfVariables(out.env)
	program, err := lookUp(name, cmp.Or(job.Interpreter, os.Getenv("FOCUS_PYTHON")))
	// The coordinator of a run with workers starts no program, so the program need not be installed on its machine.
	elsewhere := inSandbox && job.Sandboxes.LeftToWorkers()
	switch {
	case err != nil && key == "agent" && !elsewhere:
		return nil, fmt.Errorf("agent: %w. Install it with `%s`. If the images of your tasks have it, add `command: [%s]`", err, out.preset.Install, name)
	case err != nil && !inSandbox:
		return nil, fmt.Errorf("command: %w", err)
	case err != nil:
		program = name // the image must have it
	}
	out.program = []string{program}
	if c.Agent == "" {
		out.findCode(name)
	}
	if err := out.findFiles(); err != nil {
		return nil, err
	}
	if !inSandbox || elsewhere || !filepath.IsAbs(program) {
		return out, nil
	}
	if err := out.mountProgram(ctx, name); err != nil {
		return nil, fmt.Errorf("%s: bring %s into the sandbox: %w", key, program, err)
	}
	return out, nil
}

// lookUp returns the absolute path of a program. The job's Python, and the scripts beside it, come before the PATH.
func lookUp(name, interpreter string) (found string, err error) {
	names := []string{name}
	python, err := exec.LookPath(interpreter)
	hasPython := err == nil
	switch {
	case hasPython && (name == "python" || name == "python3"):
		names = []string{python}
	case hasPython && !strings.Contains(name, "/"):
		names = []string{filepath.Dir(python) + "/" + name, name}
	case name == "python":
		names = []string{name, "python3"}
	}
	for _, name := range names {
		found, err = exec.LookPath(name)
		if err == nil {
			return filepath.Abs(found)
		}
	}
	return "", err
}

// findCode records the hashes of the user's scripts, so that all rollouts of a run use one version of them.
func (c *command) findCode(name string) {
	c.code = child.CodeOf(append([]string{name}, c.args...))
	// A program from the PATH, such as python, is not the user's code, and may be updated before a run is resumed.
	maps.DeleteFunc(c.code, func(file, _ string) bool { return file == c.program[0] && !strings.Contains(name, "/") })
	for file, sum := range c.code {
		if info, err := os.Stat(file); err == nil && info.Size() <= maxWatched {
			c.watched[file] = sum
		}
	}
}

// findFiles makes the arguments that name files absolute, because the command runs in another folder.
func (c *command) findFiles() error {
	here, err := os.Getwd()
	if err != nil {
		return err
	}
	mount := func(file string) string {
		if !filepath.IsAbs(file) {
			file = filepath.Join(here, file)
		}
		if !isSystemFile(file) {
			c.mounts = append(c.mounts, file)
		}
		return file
	}
	for i, word := range c.args {
		if info, err := os.Stat(word); err == nil && info.Mode().IsRegular() && strings.ContainsAny(word, "./") {
			c.args[i] = mount(word)
		} else if word == "-m" && len(c.code) > 0 && pythonName.MatchString(filepath.Base(c.program[0])) {
			// `python -m my_agent` looks in its working folder, which is another one in each rollout.
			c.env = append([]string{"PYTHONPATH=" + here}, c.env...)
		}
	}
	for _, file := range slices.Sorted(maps.Keys(c.code)) {
		mount(file)
	}
	return nil
}

// taskFileName is the name of the file with the task's row, in the home folder of the program.
const taskFileName = "task.json"

// launch returns the arguments, variables, files and input with which the command is started for one rollout. url is
// the address of the gateway as the program reaches it.
func (p *Player) launch(t *execution, url, home, prompt string, row []byte) (launch, error) {
	c := p.command
	key := t.session.Key()
	file := path.Join(home, taskFileName)
	if hasPictures(t.task) {
		t.session.NoteTaskPrompt(prompt)
	}
	l := launch{Input: prompt}
	values := map[string]string{"prompt": l.Input, "task": file}
	if c.preset.Launch != nil {
		if p.job.Agent.MaxTokens == 0 {
			t.session.IgnoreLimit(p.outputLimit())
		}
		l = c.preset.Launch(launchSettings{
			URL: url, Key: key, Model: p.Name(), Prompt: l.Input, Home: home,
			Window: p.Window(), MaxTokens: p.outputLimit(),
			Pictures: p.HasPictureTokens() || hasPictures(t.task),
		})
	}
	l.Args = slices.Concat(c.preset.start(c.program), l.Args)
	for _, word := range c.args {
		if m := placeholder.FindStringSubmatch(word); m != nil {
			word = m[1] + values[m[2]]
			if m[2] == "prompt" {
				l.Input = ""
			}
		}
		l.Args = append(l.Args, word)
	}
	// The address and the key come last, so that no variable of the user replaces them.
	l.Env = slices.Concat([]string{"HOME=" + home, "DO_NOT_TRACK=1", "OPENAI_AGENTS_DISABLE_TRACING=1", "NO_PROXY=127.0.0.1"}, l.Env, c.env, rolloutVariables(url, key, file))
	files := map[string]string{taskFileName: string(row)}
	maps.Copy(files, l.Files)
	l.Files = files
	return l, c.watched.Unchanged()
}
