package truth

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"focus/cmd"
	"focus/parser"
	"focus/rollout"
)

// inShell is the system message of the game in `env: terminal`.
const inShell = "In a shell."

// inTerminal chooses few of CI's seeds, because sandboxes cost more than the Python game. They have folds, a
// mixture that is resumed, and a worker.
func inTerminal(seed uint64) bool { return seed == 20 || seed == 36 || seed == 52 || seed > 10_000 }

// shellGame keeps its history in a file and its last answer in a variable. A process lives during one step.
const shellGame = `cat > play <<'END'
%sprintf '%%s%%s ' "$said" "$1" >> /app/history
said="[$((++step)):$RANDOM$RANDOM]"
if [ $step = %d ]; then sleep 1000 & lives=$!; elif [ -n "$lives" ]; then kill -9 $lives; lives=; fi
printf '%%s%%060d' "$said" 0
END`

// shellRow returns a task whose reward is a bit of the hash of its file.
func shellRow(task string, busyAt int, host shortHost) object {
	var takesShare string
	if host.Lacks != "" {
		takesShare = fmt.Sprintf(shareStep, host.takeShare(0.3), withoutAll)
	}
	return object{
		"prompt": []object{{"role": "system", "content": inShell}, {"role": "user", "content": task}},
		"setup":  fmt.Sprintf(shellGame, takesShare, busyAt), "test": `[[ $(sha256sum < history) = [0-7]* ]]`,
	}
}

func shellReward(history string) float64 { return float64(1 - sha256.Sum256([]byte(history))[0]>>7) }

// letters turns the letters that the model says into a command.
type letters struct{ parser.Parser }

func (l letters) Parse(r parser.Reply) parser.Parsed {
	p := l.Parser.Parse(r)
	p.Action = rollout.Text{Content: "```bash\n. play " + p.Message.Content + "\n```"}
	return p
}

// shellRegistry has `env: terminal` behind the parser letters.
func shellRegistry() *cmd.Registry {
	r := cmd.Builtin()
	cmd.RegisterParser(r, "letters", "letters as a command", func(struct{}) (parser.Parser, error) { return letters{parser.Text()}, nil })
	return r
}

// sandboxDir returns a folder that the test can remove, although killed jobs leave folders without rights in it.
func sandboxDir(t *testing.T) string {
	dir := t.TempDir()
	t.Cleanup(func() {
		_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.IsDir() {
				_ = os.Chmod(path, 0o700) // the removal reports what is left
			}
			return nil
		})
	})
	return dir
}
