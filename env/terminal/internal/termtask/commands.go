package termtask

import (
	"bytes"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// verifierCommands has the commands that the shell scripts of a verifier run, as far as their text shows it.
type verifierCommands struct {
	commands []command
	// variables has, for each shell variable, all values that it has at the start or gets in a script, the latest last.
	variables map[string][]string
	// dir is the working folder after the script's last cd.
	dir string
}

// command is a simple command of a script. A part of a word that only a run would show is [unknown].
type command struct {
	words []string
	dir   string
}

// unknown stands for a value that the text of a script does not show: the output of a command, or a variable that no
// script sets.
const unknown = "\x00"

// verifierScripts returns the shell scripts of the verifier, with the script that starts the verifier first.
func (t *Task) verifierScripts() (scripts []string) {
	if t.files == nil {
		return []string{t.testScript}
	}
	names := []string{"run-tests.sh", "tests/test.sh"}
	for _, name := range t.testFiles() {
		if slices.Contains([]string{".sh", ".bash"}, path.Ext(name)) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if text, err := fs.ReadFile(t.files, name); err == nil {
			scripts = append(scripts, string(text))
		}
	}
	return scripts
}

// testFiles returns the names of all files in the folder tests of a task.
func (t *Task) testFiles() (names []string) {
	if t.files == nil {
		return nil
	}
	// Ignore errors: a task can lack the folder tests, and a file that cannot be read fails later, when the verifier
	// copies it.
	_ = fs.WalkDir(t.files, "tests", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			names = append(names, name)
		}
		return nil
	})
	return names
}

// hasTestFile reports whether a file in /tests has exactly the content that the task puts there.
func (t *Task) hasTestFile(file string, text []byte) bool {
	own, err := fs.ReadFile(t.files, file[1:])
	if err != nil {
		own, err = fs.ReadFile(t.files, path.Base(file)) // Terminal-Bench has run-tests.sh beside the folder
	}
	return err == nil && bytes.Equal(own, text)
}

// readCommands parses shell scripts that start in the folder dir with the given variables, and collects their commands.
func readCommands(scripts []string, dir string, variables map[string][]string) *verifierCommands {
	v := &verifierCommands{variables: maps.Clone(variables), dir: dir}
	for _, script := range scripts {
		v.read(script)
	}
	return v
}

func (v *verifierCommands) read(script string) {
	// Like bash, this takes the statements up to the first error of syntax.
	for statement, err := range syntax.NewParser().StmtsSeq(strings.NewReader(script)) {
		if err != nil {
			continue
		}
		syntax.Walk(statement, func(node syntax.Node) bool {
			v.visit(node)
			return true
		})
	}
}

func (v *verifierCommands) visit(node syntax.Node) {
	switch n := node.(type) {
	case *syntax.Assign:
		if n.Name != nil && n.Value != nil {
			v.assign(n.Name.Value, n.Value)
		}
	case *syntax.WordIter:
		for _, item := range n.Items {
			v.assign(n.Name.Value, item)
		}
	case *syntax.CallExpr:
		var words []string
		for _, word := range n.Args {
			words = append(words, strings.Fields(v.text(word.Parts))...)
		}
		v.add(words)
	}
}

func (v *verifierCommands) assign(name string, value *syntax.Word) {
	v.variables[name] = append(slices.Clip(v.variables[name]), v.text(value.Parts))
}

func (v *verifierCommands) add(words []string) {
	if len(words) == 0 {
		return
	}
	c := command{words: words, dir: v.dir}
	v.commands = append(v.commands, c)
	if words[0] == "cd" && len(words) > 1 && c.path(words[1]) != "" {
		v.dir = c.path(words[1])
	}
}

// text returns a word of a shell script without its quotes, and with the values of its variables.
func (v *verifierCommands) text(parts []syntax.WordPart) (text string) {
	for _, part := range parts {
		switch p := part.(type) {
		case *syntax.Lit:
			text += p.Value
		case *syntax.SglQuoted:
			text += p.Value
		case *syntax.DblQuoted:
			text += v.text(p.Parts)
		case *syntax.ParamExp:
			text += v.parameter(p)
		default:
			text += unknown
		}
	}
	if rest, ok := strings.CutPrefix(text, "~/"); ok {
		return v.value("HOME") + "/" + rest
	}
	// Limit the length, because a script that doubles a variable in each line must not fill the memory.
	return text[:min(len(text), 4096)]
}

func (v *verifierCommands) parameter(p *syntax.ParamExp) string {
	if p.Param == nil {
		return unknown
	}
	value := v.value(p.Param.Value)
	if value == unknown && p.Exp != nil && p.Exp.Word != nil {
		return v.text(p.Exp.Word.Parts) // the default value, as in ${PYTHON:-python3}
	}
	return value
}

func (v *verifierCommands) value(name string) string {
	values := v.variables[name]
	if len(values) == 0 {
		return unknown
	}
	return values[len(values)-1]
}

// folders returns the folders in all values of a variable such as PATH.
func (v *verifierCommands) folders(name string) (dirs []string) {
	for _, value := range v.variables[name] {
		for dir := range strings.SplitSeq(value, ":") {
			dirs = appendNew(dirs, command{dir: v.dir}.path(dir))
		}
	}
	return dirs
}

// names reports whether a word of any command is one of the programs, with or without its folder. So `timeout 60 uv run
// pytest` names three programs.
func (v *verifierCommands) names(programs ...string) bool {
	return slices.ContainsFunc(v.commands, func(c command) bool { return c.index(programs...) >= 0 })
}

// index returns the index of the command's first word that is one of the programs, or -1.
func (c command) index(programs ...string) int {
	return slices.IndexFunc(c.words, func(word string) bool { return slices.Contains(programs, path.Base(word)) })
}

// path returns the absolute path that a word of the command names, or "" if that is not known.
func (c command) path(word string) string {
	switch {
	case word == "" || strings.Contains(word, unknown):
		return ""
	case path.IsAbs(word):
		return path.Clean(word)
	}
	return path.Join(c.dir, word)
}

// appendNew appends the texts that are not empty, and not in the list yet.
func appendNew(list []string, texts ...string) []string {
	for _, text := range texts {
		if text != "" && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}

// isWithin reports whether a path is a folder or lies below it. No other path counts as lying below "/".
func isWithin(name, dir string) bool { return name == dir || strings.HasPrefix(name, dir+"/") }
