package sandbox_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

// errorPlace matches what bash puts before an error, which names a line of its input.
var errorPlace = regexp.MustCompile(`(?m)^(bash|main): (eval: )?line \d+: `)

// inOneBash returns the output and the exit code of each command, when one bash with the aliases and the
// job control of a terminal reads them all.
func inOneBash(t *testing.T, h *sandbox.Host, commands []string) []string {
	t.Helper()
	script := "shopt -s expand_aliases; set -m; keep_status() { return $1; }\n"
	for _, command := range commands {
		script += command + "\n{ keep_status $(s=$?; echo $s; echo \"[$s]\" >&9; echo NEXT >&9); } 9>&1 2>/dev/null\n"
	}
	b := open(t, h, sandbox.Spec{})
	defer b.Close()
	r, err := b.Run(t.Context(), sandbox.Cmd{Args: []string{"bash", "--norc", "-s"}, Input: []byte(script), Output: 1 << 20})
	require.NoError(t, err)
	answers := strings.Split(errorPlace.ReplaceAllString(string(r.Output), ""), "NEXT\n")
	require.Len(t, answers, len(commands)+1, "%s", r.Output)
	return answers
}

// requireLikeOneBash runs the commands. After each for which forks returns true, it goes on in a fork, unless a job runs.
func requireLikeOneBash(t *testing.T, h *sandbox.Host, commands []string, forks func() bool) {
	t.Helper()
	want := inOneBash(t, h, commands)
	b := open(t, h, sandbox.Spec{})
	defer func() { b.Close() }()
	for i, command := range commands {
		text, code := try(t, b, command)
		require.Equal(t, want[i], fmt.Sprintf("%s[%d]\n", errorPlace.ReplaceAllString(text, ""), code), "%s", strings.Join(commands[:i+1], "\n"))
		if !forks() {
			continue
		}
		if saved := save(t, b); saved.Name != "" {
			b.Close()
			b = open(t, h, sandbox.Spec{From: saved.Name})
		}
	}
}

func TestTheShellAnswersLikeOneBash(t *testing.T) {
	slowtest.Mark(t)
	h := sandboxtest.Host(t)
	for _, c := range []struct {
		name     string
		commands []string
	}{
		{"the exit code", []string{`(exit 7)`, `echo $?`, `false | true`, `echo $?`, `missing`, `echo $?`}},
		{"aliases", []string{`alias say='echo "it'\''s"' ls='ls -d' printf=false`, `say so; ls`, `f() { ls; }`, `unalias ls`, `f; type f; alias`, `unalias -a`, `say`}},
		{"shopt", []string{`shopt -s extglob nullglob nocasematch; shopt -u sourcepath`, `f() { echo !(a|b) end; }; uid=1`, `f; echo $uid; shopt -u extglob`, `f; shopt`}},
		{"set", []string{`set -o pipefail -Cfau`, `false | true`, `echo * >a; echo >a; b=1`, `printenv b; env | grep -c focus`, `set +af`, `set -o`}},
		{"variables without a value", []string{`declare -A counts; export later`, `counts[a]=1 counts[b]=2 later=3`, `echo ${#counts[@]} $SHLVL; printenv later`}},
		{"a bash without compgen", []string{`enable -n compgen; x=1 _y=2 Z=3`, `echo $x $_y $Z`}},
		{"the stack of folders", []string{`mkdir "a b" c; pushd "a b"; pushd ../c`, `dirs -v`, `popd`, `cd -`, `popd; popd`}},
		{"a folder that has moved", []string{`mkdir a; cd a; touch x; mv /app/a /app/b`, `ls; pwd -P`}},
		{"a folder that was made anew", []string{`mkdir a; cd a; cd /tmp; cd -`, `rmdir /app/a; mkdir /app/a; cd /app/a`, `pwd`}},
		{"functions that hide builtins", []string{`cd() { echo no; }; read() { :; }; eval() { :; }; g() { echo g; }; export -f g`, `cd /; pwd; bash -c g`}},
		{"variables that are read-only", []string{`readonly IFS TMOUT=100`, `sleep 100 &`, `echo a`}},
		{"a subshell", []string{`x=1; (x=2; cd /; false; exit)`, `echo $x $?; pwd; (trap 'echo $?' EXIT; exit 4)`}},
		{"jobs", []string{`sleep 100 & a=$!`, `sleep 101 &`, `jobs; [ $! != $a ]`, `kill %1; wait $a 2>/dev/null`, `jobs`, `disown; jobs; kill $!`}},
		{"the exit code and the output of a job", []string{`mkfifo p; (read <p; echo late; exit 5) &`, `alias a=pwd; cd /tmp; false`, `echo $?; a`, `echo >/app/p; wait $!`, `echo $?; a`}},
		{"the children of a job", []string{`mkfifo p; (sleep 100 >p; echo no) &`, `{ kill %1; cat; wait; } <p 2>/dev/null`}},
	} {
		t.Run(c.name, func(t *testing.T) { requireLikeOneBash(t, h, c.commands, func() bool { return true }) })
	}
}

func TestTheShellAnswersLikeOneBashInAnyOrder(t *testing.T) {
	slowtest.Mark(t)
	h := sandboxtest.Host(t)
	choices := strings.Split(`echo $?
(exit 3)
false | true
cd /tmp
cd -
pushd /usr
popd
dirs; echo "${OLDPWD-none}"
x="${x-} 'a'"
export x
export -n x PAGER
unset x TERM
declare -A map=([a b]=1) && declare -i n=2
declare -p x map n; printenv x PAGER TERM
IFS=:
f() { say "$1" "${x-}"; }
f 1
unset -f f
alias say='echo said'
unalias say
say 1
shopt -s nullglob extglob nocasematch
shopt -u nullglob expand_aliases
echo /none* $BASHOPTS $SHELLOPTS
set -o pipefail -f -a -u
set +o pipefail +f +a
umask 027
umask
sleep 100 &
jobs -r`, "\n")
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			commands := make([]string, 40)
			for i := range commands {
				commands[i] = choices[random.IntN(len(choices))]
			}
			requireLikeOneBash(t, h, commands, func() bool { return random.IntN(8) == 0 })
		})
	}
}

// One bash would end at most of these commands, or wait for more lines.
func TestWhereTheShellDiffersFromOneBash(t *testing.T) {
	slowtest.Mark(t)
	h := sandboxtest.Host(t)
	type step struct {
		command, want string
		code          int
	}
	for _, c := range []struct {
		name  string
		steps []step
	}{
		{"its own trap and exit", []step{{`trap 'echo bye $? >&2' EXIT; cd /tmp; x=1; exit 3`, "bye 3\n", 3}, {`echo $? $x $PWD`, "3 1 /tmp\n", 0}}},
		{"its own trap and set -e", []step{{`set -e; trap 'echo bye' EXIT; x=1; (exit 4); x=2`, "bye\n", 4}, {`echo $? $x; false; echo on`, "4 1\non\n", 0}}},
		{"its own trap and a job", []step{{`sleep 100 & trap 'kill $!; echo bye' EXIT`, "bye\n", 0}, {`echo on`, "on\n", 0}}},
		{"an error that ends bash", []step{{`x=1; echo ${y?unset}`, "bash: line 1: y: unset\n", 1}, {`echo $x`, "1\n", 0}}},
		{"continue without a loop", []step{{`x=1; continue; x=2`, "", 0}, {`echo $x`, "1\n", 0}}},
		{"a deleted folder", []step{{`mkdir a; cd a; rmdir ../a`, "", 0}, {`pwd`, "bash: the folder /app/a is gone, so this command runs in /app\n/app\n", 0}, {`pwd`, "/app\n", 0}}},
		{"lines", []step{{"true\nmissing", "bash: line 2: missing: command not found\n", 127}}},
		{"an open quote", []step{{"x=1\necho 'a", "bash: eval: line 2: unexpected EOF while looking for matching `''\n", 2}, {`echo $x $?`, "1 2\n", 0}}},
		{"an open heredoc", []step{{"cat 2>&1 <<END | tail -1\na", "bash: line 2: warning: here-document at line 1 delimited by end-of-file (wanted `END')\na\n", 0}}},
		{"set -x", []step{{`set -x`, "", 0}, {`false; exit 2`, "+++ false\n+++ exit 2\n", 2}, {`set +x`, "+++ set +x\n", 0}}},
		{"pip", []step{{`printenv PIP_RETRIES`, "0\n", 0}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := open(t, h, sandbox.Spec{})
			defer b.Close()
			for _, s := range c.steps {
				text, code := try(t, b, s.command)
				require.Equal(t, s.want, text, s.command)
				require.Equal(t, s.code, code, s.command)
			}
		})
	}
}

func TestAShellWhoseJobsHaveEndedPreventsNoFork(t *testing.T) {
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	sh(t, b, "sleep 100 &")
	require.Empty(t, save(t, b).Name)
	sh(t, b, "x=1; kill %1; wait")
	require.NotEmpty(t, save(t, b).Name)
	require.Equal(t, "1\n", sh(t, b, "echo $x$!"))
}

func TestATimeLimitSparesTheJobsOfEarlierCommands(t *testing.T) {
	slowtest.Mark(t)
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	sh(t, b, `mkfifo ask answer held; (while read <ask; do echo alive >answer; done) & x=1`)
	sh(t, b, `cat held >/dev/null & reader=$!`)
	r, err := b.Shell(t.Context(), `x=2; exec 3>held; sleep 100 & : $(sleep 100 >&3 &); timeout 100 sleep 100`, 300*time.Millisecond, 0)
	require.NoError(t, err)
	require.Equal(t, sandbox.LimitTime, r.Limit)
	// The reader ends when all processes of the second command have ended.
	require.Equal(t, "alive\n1\n", sh(t, b, `tail --pid=$reader -s 0.01 -f /dev/null; echo >ask; cat answer; echo $x`))
}

func TestTheFolderOfTheShellIsReadWithoutATrace(t *testing.T) {
	slowtest.Mark(t)
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	try(t, b, "cd /tmp; set -x; false")
	dir, err := b.ShellDir(t.Context())
	require.NoError(t, err)
	require.Equal(t, "/tmp", dir)
	require.Equal(t, "1\n", sh(t, b, "{ x=$?; set +x; } 2>/dev/null; echo $x"))
}

func TestTheStateFollowsTheVariablesThatASandboxIsGiven(t *testing.T) {
	slowtest.Mark(t)
	h := sandboxtest.Host(t)
	const show = `echo ${PIP_RETRIES-none} ${https_proxy-none} $PAGER`
	b := open(t, h, sandbox.Spec{})
	require.Equal(t, "0 none less\n", sh(t, b, "PAGER=less; "+show))
	b = open(t, h, sandbox.Spec{From: save(t, b).Name, Image: sandbox.Image{Env: []string{"https_proxy=it's", "not.a.name=1"}}})
	require.Equal(t, "none it's less\n", sh(t, b, show))
	b = open(t, h, sandbox.Spec{From: save(t, b).Name})
	require.Equal(t, "0 none less\n", sh(t, b, show))
}

func TestTheStateOfRelease030IsRead(t *testing.T) {
	const state = `__focus_given=HOME\ PAGER
unset -v $__focus_given
builtin cd -- /tmp
umask 0027
declare -x HOME="/root"
declare -x OLDPWD="/app"
declare -- x="1"
f () 
{ 
    echo f
}
`
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	require.NoError(t, b.Put(t.Context(), "/.focus/shell", 0o644, []byte(state)))
	for range 2 {
		require.Equal(t, "0 /tmp /app 1 none\nf\n0027\n", sh(t, b, `echo $? $PWD $OLDPWD $x ${PAGER-none}; f; umask`))
	}
}
