package program

import (
	"bufio"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"focus/internal/client/child"
	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
)

//go:embed copy_python.py
var copyPythonScript string

var systemPath = lazyregexp.New(`^/(usr/)?(s?bin|lib\w*|etc)/`)

// isSystemFile reports whether a file belongs to the operating system of the host. Such a file is not mounted into a
// sandbox, where it would hide the image's own file.
func isSystemFile(file string) bool { return systemPath.MatchString(file) }

// mountProgram brings the host's installation of the program into sandboxes, read-only. A program of the system, such
// as bash, is taken from the image under the name that the job gives it.
func (c *command) mountProgram(ctx context.Context, name string) error {
	program := c.program[0]
	if pythonName.MatchString(filepath.Base(program)) {
		return c.mountPython(ctx, program)
	}
	file, err := filepath.EvalSymlinks(program)
	if err != nil {
		return err
	}
	root, _, inNodeModules := strings.Cut(file, "/node_modules/")
	switch {
	case inNodeModules:
		// A package of npm imports the packages beside it.
		c.mounts = append(c.mounts, root+"/node_modules")
	case isSystemFile(file):
		c.program = []string{name}
		return nil
	default:
		c.mounts = append(c.mounts, file)
	}
	interpreter := interpreterOf(file)
	switch base := filepath.Base(interpreter); {
	case pythonName.MatchString(base):
		err = c.mountPython(ctx, interpreter)
	case base == "node":
		err = c.mountNode(interpreter)
	default:
		// It is a binary, or a script whose interpreter the image must have, such as bash.
		c.program = nil
	}
	c.program = append(c.program, file)
	return err
}

// interpreterOf returns the program that the first line of a script names, or nothing.
func interpreterOf(file string) string {
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }() // it was only read
	line, _ := bufio.NewReader(io.LimitReader(f, 1024)).ReadString('\n')
	line, isScript := strings.CutPrefix(line, "#!")
	if !isScript {
		return ""
	}
	for word := range strings.FieldsSeq(line) {
		// In "#!/usr/bin/env -S node --no-warnings", the interpreter is node.
		if filepath.Base(word) != "env" && word[0] != '-' {
			return word
		}
	}
	return ""
}

// mountNode mounts the host's Node.js, and makes it the program.
func (c *command) mountNode(name string) error {
	node, err := exec.LookPath(name)
	if err != nil {
		return err
	}
	node, err = filepath.EvalSymlinks(node)
	if err != nil {
		return err
	}
	c.program = []string{node}
	c.hostInterpreter = true
	c.mounts = append(c.mounts, node)
	// Some builds keep most of Node.js in a shared library.
	lib := filepath.Join(node, "../../lib")
	shared, _ := filepath.Glob(filepath.Join(lib, "libnode.so*"))
	if len(shared) > 0 && !isSystemFile(lib+"/") {
		c.mounts = append(c.mounts, lib)
	}
	return nil
}

// mountPython copies a Python with the libraries that it needs, so that it runs in any image, and makes it the program.
func (c *command) mountPython(ctx context.Context, interpreter string) error {
	folder, err := c.terminal.TempDir()
	if err != nil {
		return err
	}
	found, err := sandbox.FindPythonWithUserSite(ctx, interpreter, folder)
	if err != nil {
		return err
	}
	installation, err := json.Marshal(found)
	if err != nil {
		return err
	}
	cmd := exec.Command(interpreter, "-c", copyPythonScript, folder, string(installation))
	cmd.Dir = folder
	// The copy runs as a child that ends with this process. If it went on after a kill, it would fill the folder while
	// the next start of focus removes it.
	var log child.Log
	copying, err := child.Start(cmd, &log)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, copying.Kill)()
	var copied struct{ Program, Mounts []string }
	if err := errors.Join(json.NewDecoder(copying.Out).Decode(&copied), copying.Close(time.Minute)); err != nil {
		return cmp.Or(ctx.Err(), errors.New(withOutput("the copy ended with "+copying.How(), log.Last(keptLines))))
	}
	c.program = copied.Program
	c.hostInterpreter = true
	c.mounts = append(c.mounts, copied.Mounts...)
	return nil
}
