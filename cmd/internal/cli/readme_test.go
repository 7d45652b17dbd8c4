package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job/kinds"
	"focus/internal/testkit/slowtest"
)

// checkedIn returns the text of the files of the repository that match a pattern.
func checkedIn(t *testing.T, pattern string) (text string) {
	t.Helper()
	names, err := filepath.Glob(repository + "/" + pattern)
	require.NoError(t, err)
	require.NotEmpty(t, names, pattern)
	for _, name := range names {
		b, err := os.ReadFile(name)
		require.NoError(t, err)
		text += string(b)
	}
	return text
}

func readmeBlocks(t *testing.T, language string) (blocks []string) {
	t.Helper()
	for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(checkedIn(t, "README.md"), -1) {
		blocks = append(blocks, m[1])
	}
	require.NotEmpty(t, blocks, language)
	return blocks
}

// Commands that download something run in a stage of CI. The others run here, and must print what the
// README's comments quote. The stages pip and trl run its Python, with cmd/internal/e2e/trl/readme.py.
func TestReadmeCommands(t *testing.T) {
	slowtest.Mark(t)
	commands := readmeBlocks(t, "sh")
	stages := checkedIn(t, ".ci/stages/*")
	examples, err := filepath.Abs(repository + "/examples")
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	require.NoError(t, os.Symlink(examples, "examples"))

	var quoted string // it also holds for later runs, which the README calls the same job
	for line := range strings.Lines(strings.Join(commands, "")) {
		line, comment, _ := strings.Cut(line, "#")
		if _, text, found := strings.Cut(comment, "prints "); found {
			quoted = strings.Trim(text, "\"\n")
		}
		line = strings.TrimSpace(line)
		runsInStage := strings.Contains(stages, " readme '"+line+"'")
		makesFiles := strings.HasPrefix(line, "focus new ") // which later commands need
		if line == "go test ./..." || runsInStage && !makesFiles {
			continue
		}
		args, ours := strings.CutPrefix(strings.TrimPrefix(line, "go run ./cmd/"), "focus ")
		require.True(t, ours, "nothing runs %q: call it with readme in a stage of CI", line)
		code, out, errs := focus(t, strings.Fields(args)...)
		require.Equal(t, ExitDone, code, "%s: %s", line, errs)
		if !makesFiles {
			assert.Contains(t, out, quoted, line)
		}
	}
	require.NotEmpty(t, quoted, "the README shows no output")
}

func TestManualNamesEveryCommand(t *testing.T) {
	page := checkedIn(t, "docs/reference/commands.md")
	for _, c := range command(kinds.Builtin()).Commands() {
		if !c.Hidden && c.Name() != "help" {
			assert.Contains(t, page, "`focus "+c.Name())
		}
	}
}
