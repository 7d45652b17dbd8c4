package harbor

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

var (
	//go:embed serve.bash
	serveSource string
	//go:embed files.bash
	filesSource string
	//go:embed commands.bash
	commandsSource string
)

// library is the three files without their comments and indentation, which each request would have to read.
var library = sync.OnceValue(func() string {
	return regexp.MustCompile(`(?m)^\t*(#.*\n)?`).ReplaceAllString(serveSource+filesSource+commandsSource, "") + "\"$@\"\n"
})

// programs are what an image needs besides bash. coreutils and util-linux have them, and so has BusyBox.
const programs = "base64 cat chmod dd head ln mkdir mkfifo mv readlink rm setsid sha256sum stat tail"

// installScript needs root, and can be repeated. /.focus/shell is the state of shell.bash. The witness is for
// check_witness in serve.bash. It is born in a new session, so the end of the exec's terminal cannot hit it.
const installScript = `install() (
PATH=$PATH:/usr/bin:/bin
for name in cp ` + programs + `; do type -P $name >/dev/null || { echo "the image lacks the program $name"; exit 1; }; done
mkdir -p /.focus/bin /.focus/state %s && chmod 1777 /.focus && chmod 777 /.focus/state && chmod 755 /.focus/bin || exit
cp -fL $(type -P ` + programs + `) /.focus/bin/ && cp -fL "$BASH" /.focus/bin/focus || exit
[[ -p /.focus/state/idle ]] || mkfifo -m 666 /.focus/state/idle || exit
printf -- %s >/.focus/serve && : >/.focus/state/sessions && chmod 666 /.focus/state/sessions || exit
read -r line </proc/1/stat; line=(${line##*) }); echo "${line[19]}" >/.focus/born
setsid /.focus/bin/focus -c '/.focus/bin/cat <>/.focus/state/idle & echo $! >/.focus/state/witness' &>/dev/null
chmod 644 /.focus/serve /.focus/born /.focus/state/witness
)
`

// describeScript prints whether the files are installed, the time, the folder and the variables.
const describeScript = `if [[ $EUID != 0 ]]; then installed=not-root; elif problem=$(install 2>&1); then installed=ok; else installed=$problem; fi
printf -v now '%(%s)T' -1
printf '\nfocus-%s ok\n' set-up
for text in "$installed" "$now" "$PWD" $(compgen -e); do
[[ $((++count)) -gt 3 ]] && text=$text=${!text}
text=${text//\%/%25}; text=${text//$'\n'/%0A}; printf '%s|\n' "${text//$'\r'/%0D}"
done
printf 'focus-%s end\n' set-up`

// ownVariables are set by each bash.
var ownVariables = []string{"PWD", "OLDPWD", "SHLVL", "_"}

// setUp installs serve.bash, and learns the defaults of commands. That takes one exec if their user is root.
func (s *Sandbox) setUp(ctx context.Context) error {
	lines, err := s.describe(ctx, s.spec.User)
	if err != nil {
		return err
	}
	installed := lines[0]
	s.isRoot = installed != "not-root"
	s.began, _ = strconv.ParseInt(lines[1], 10, 64) // with 0, all byte code is made again
	s.defaults.Dir = lines[2]
	s.defaults.Env = slices.DeleteFunc(lines[3:], func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(ownVariables, name)
	})
	if !s.isRoot {
		lines, err = s.describe(ctx, root)
		if err != nil {
			return err
		}
		installed = lines[0]
	}
	if installed == "not-root" {
		return &failure{unsupported, "focus needs root in the sandbox"}
	}
	if installed != "ok" {
		return &failure{unclear, brief(installed)}
	}
	return nil
}

// describe runs the set-up as a user. It tries again only after a rate limit, which is no reason for a new sandbox.
func (s *Sandbox) describe(ctx context.Context, user string) ([]string, error) {
	var folder, dir string
	if s.spec.Dir != "" {
		// An exec fails in a folder that does not exist yet.
		folder = quote(s.spec.Dir)
		dir = "/"
	}
	script := fmt.Sprintf(installScript, folder, format([]byte(library()))) + describeScript
	output, err := s.exec(ctx, script, user, dir)
	for retry := 0; isLimit(err) && retry < 5; retry++ {
		if err := pauses.Wait(ctx, retry, 0); err != nil {
			return nil, err
		}
		output, err = s.exec(ctx, script, user, dir)
	}
	if err != nil {
		return nil, err
	}
	_, text, complete := cutAnswer(output, "set-up")
	var lines []string
	unescape := strings.NewReplacer("%25", "%", "%0A", "\n", "%0D", "\r")
	for line := range strings.Lines(text) {
		if line, ours := strings.CutSuffix(line, "|\n"); ours {
			lines = append(lines, unescape.Replace(line))
		}
	}
	if !complete || len(lines) < 3 {
		return nil, s.noAnswer(output)
	}
	return lines, nil
}

func isLimit(err error) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && f.cause == limited
}
