package child

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"focus/internal/fault/blame"
)

// Code has the SHA-256 of the files that a command runs, by their paths.
type Code map[string]string

var (
	scriptName = regexp.MustCompile(`(?i)\.(pyz?|[cm]?[jt]s|(ba|z)?sh|rb|pl|php|lua|r|jl|go|jar|java|awk|jq|exs|wasm)$`)
	importLine = regexp.MustCompile(`(?m)^.*\b(import|require|require_relative|source|include)\b.*$`)
	pathWord   = regexp.MustCompile(`[\pL\w./-]+`)
)

// CodeOf finds the scripts that a command names, and the files beside them that they import. If it
// names none, the code is the program itself. Other files are left out, because the program may write them.
func CodeOf(command []string) Code {
	c := Code{}
	for i, argument := range command {
		c.add(argument)
		for _, word := range pathWord.FindAllString(argument, -1) { // as in sh -c "python3 score.py"
			c.add(word)
		}
		if i > 0 && command[i-1] == "-m" {
			c.addModule(".", argument, ".py")
		}
	}
	if len(c) == 0 && len(command) > 0 {
		if path, err := exec.LookPath(command[0]); err == nil {
			c[path] = hashOf(path)
		}
	}
	return c
}

// add adds a script and what it may import. It tries each word, because it knows no language's grammar.
func (c Code) add(path string) {
	path = filepath.Clean(path)
	if c[path] != "" || !isScript(path) {
		return
	}
	c[path] = hashOf(path)
	text, _ := os.ReadFile(path) // the program reports a file that cannot be read
	dir := filepath.Dir(path)
	ext := filepath.Ext(path)
	// A shell script can start another script in any line.
	if ext == "" || strings.HasSuffix(ext, "sh") {
		for _, word := range pathWord.FindAllString(string(text), -1) {
			c.add(filepath.Join(dir, word))
		}
	}
	for _, line := range importLine.FindAllString(string(text), -1) {
		words := pathWord.FindAllString(line, -1)
		for _, word := range words {
			c.addModule(dir, word, ext)
			if len(words) > 1 && words[0] == "from" {
				// In "from lib import rules", the module can be lib/rules.py.
				c.addModule(dir, words[1]+"."+word, ext)
			}
		}
	}
}

// addModule adds the files that the name of a module can stand for.
func (c Code) addModule(dir, name, ext string) {
	dotted := strings.ReplaceAll(name, ".", "/")
	for _, path := range []string{name, name + ext, dotted + ext, dotted + "/__init__.py", dotted + "/__main__.py"} {
		c.add(filepath.Join(dir, path))
	}
}

func isScript(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	var head strings.Builder
	copyFile(&head, path, 2)
	return scriptName.MatchString(path) || head.String() == "#!"
}

func hashOf(path string) string {
	h := sha256.New()
	copyFile(h, path, math.MaxInt64)
	return hex.EncodeToString(h.Sum(nil))
}

// copyFile writes up to n bytes of a file. One that cannot be read counts as empty.
func copyFile(w io.Writer, path string, n int64) {
	if f, err := os.Open(path); err == nil {
		_, _ = io.CopyN(w, f, n)
		_ = f.Close()
	}
}

// Unchanged returns an error that stops the job if a file has changed.
func (c Code) Unchanged() error {
	for _, path := range slices.Sorted(maps.Keys(c)) {
		if hashOf(path) != c[path] {
			// Rollouts before and after the change would get their rewards by different rules.
			return blame.Mark(blame.Job, fmt.Errorf("%s was changed while the job ran, and a run has one version of your code: undo the change and resume the run, or start a new one", path))
		}
	}
	return nil
}
