package sandbox

import (
	"context"
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"focus/internal/sandbox/internal/initproc"
)

//go:embed shell.bash
var shellSource string

// shellScript is shell.bash without its comments and indentation, which each bash would have to read.
var shellScript = sync.OnceValue(func() string {
	return regexp.MustCompile(`(?m)^\t*(#.*\n)?`).ReplaceAllString(shellSource, "")
})

// loadState begins the input of each bash. The script is in a variable so that the model's list of processes stays short.
const loadState = `__focus_script=$__FOCUS; unset __FOCUS; eval "$__focus_script"; eval "$__focus_load"; `

// Shell runs a command as the next one of a bash. The folder and the stack of folders, $?, the variables, functions,
// aliases and options, and the umask are those that the last one left. It has no input and no terminal. One that is
// ended by a limit leaves them as they were. Traps, set -e, ulimit and open files end with their command.
//
// A bash that has started a job stays for the next command, which then also has the jobs, $!, and what they have
// written meanwhile. It ends by exit, by a trap on EXIT, at a limit, or when [Box.Busy] finds no other process.
func (b *Box) Shell(ctx context.Context, command string, limit time.Duration, output int) (Result, error) {
	// A variable of bash cannot hold a zero byte.
	command = strings.ReplaceAll(command, "\x00", "")
	c := b.shellCommand(Cmd{Time: limit, Output: output})
	c.Shell = true
	return b.run(ctx, c, fmt.Appendf(nil, "%sbuiltin eval \"$__focus_loop\"\n%d\n%s", loadState, len(command), command))
}

// ShellDir returns the folder in which the next command of [Box.Shell] will run. It changes nothing, not even $?.
func (b *Box) ShellDir(ctx context.Context) (string, error) {
	const script = loadState + `__focus_enter; builtin printf %s "$PWD"` + "\n"
	r, err := b.run(ctx, b.shellCommand(Cmd{Quiet: true}), []byte(script))
	return string(r.Output), err
}

// assignment matches the variables of an environment that bash can name.
var assignment = regexp.MustCompile(`^[A-Za-z_]\w*=`)

// shellCommand completes c to a bash that reads its input.
func (b *Box) shellCommand(c Cmd) initproc.Command {
	c.Args = []string{"bash", "--norc", "-s"}
	command := b.command(c)
	if !hasVariable(command.Env, "PIP_RETRIES") && !hasVariable(command.Env, "https_proxy") && b.rented == nil {
		// Without a network, pip would try five more times, with pauses between.
		command.Env = append(command.Env, "PIP_RETRIES=0")
	}
	var words, names []string
	for _, variable := range command.Env {
		if assignment.MatchString(variable) {
			name, _, _ := strings.Cut(variable, "=")
			names = append(names, name)
			words = append(words, quote(variable))
		}
	}
	script := fmt.Sprintf("__FOCUS=__focus_first=%s __focus_env=%s __focus_env_names=%s\n%s",
		quote(command.Dir), quote(strings.Join(words, " ")), quote(strings.Join(names, " ")), shellScript())
	command.Env = append(command.Env, script)
	// It starts in the root, because an earlier command may have removed the working folder.
	command.Dir = "/"
	return command
}

func hasVariable(env []string, name string) bool {
	return slices.ContainsFunc(env, func(variable string) bool { return strings.HasPrefix(variable, name+"=") })
}

// quote returns a text as one word of bash.
func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
