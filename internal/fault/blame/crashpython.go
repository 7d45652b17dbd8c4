package blame

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"focus/internal/text/lazyregexp"
)

var (
	networkFile = lazyregexp.New(`/(socket|ssl)\.py$|/aiohttp/`)
	libraryFile = lazyregexp.New(`-packages/|/lib(64)?/python3[.\dt]*/`)
	importLine  = lazyregexp.New(`(^|[:;]\s*)(import|from) `)
	errnoPrefix = lazyregexp.New(`^\[Errno (\d+)\] `)
	missingFile = lazyregexp.New(`^FileNotFoundError: \[Errno 2\] No such file or directory: '([^']+)'$`)
	// oneLineTypes matches the types whose message has one line.
	oneLineTypes = lazyregexp.New(`^(Connection\w*Error|OSError|TimeoutError|FileNotFoundError|(urllib|socket|http|httpx2?|requests)\.[\w.]+)$`)
)

// inPython reads a traceback, and returns its exceptions from the outermost on.
func (c Crash) inPython(lines []string) (all []Evidence) {
	chain := finalExceptions(lines)
	if len(chain) == 0 || !slices.ContainsFunc(chain, c.beginsInProgram) {
		return nil
	}
	if last := chain[len(chain)-1]; len(last.more) > 0 && !last.canHaveMoreLines() {
		return nil // the program has logged this error, has gone on, and has ended for another reason
	}
	// Code of the model can import and start anything, also through a function of the job.
	onlyJob := !slices.ContainsFunc(chain, func(e *exception) bool { return slices.Contains(c.owners(e), OfModel) })
	for i, e := range slices.Backward(chain) {
		isImport := e.kind == "ImportError" || e.kind == "ModuleNotFoundError"
		if isImport && e.handled && i+1 < len(chain) && !chain[i+1].raisedByHandlerOf(e) {
			break // the import was optional, and the code that replaces it has failed
		}
		one := Evidence{
			Types:      []string{e.kind},
			Text:       strings.Join(append([]string{e.message}, e.more...), "\n"),
			Errno:      e.errno(),
			Stack:      c.owners(e),
			Raised:     len(e.frames) > 0 && strings.HasPrefix(strings.TrimSpace(e.frames[len(e.frames)-1].source), "raise "),
			InNetwork:  slices.ContainsFunc(e.frames, func(f frame) bool { return networkFile.MatchString(f.file) }),
			ownProcess: true,
		}
		if onlyJob {
			one.MissingPackage = isImport && c.importedByJob(e)
			one.MissingProgram = c.startedByJob(e)
		}
		all = append(all, one)
	}
	return all
}

func (c Crash) beginsInProgram(e *exception) bool {
	frames := e.visible()
	return len(frames) > 0 && (c.Begins(frames[0].file) || c.Inline && frames[0].file == "<string>")
}

// owners says whose code each frame of a stack is.
func (c Crash) owners(e *exception) (all []Owner) {
	var caller frame
	for _, f := range e.visible() {
		all = append(all, c.owner(f, caller))
		caller = f
	}
	return all
}

func (c Crash) owner(f, caller frame) Owner {
	inPackage := strings.Contains(f.file, "-packages/")
	switch {
	case caller.file != "" && f.function == "<module>" && !inPackage && !importLine.MatchString(caller.source):
		return OfModel // exec or runpy has run it
	case c.Inline && f.file == "<string>":
		return OfJob
	case strings.HasSuffix(f.file, ".pyx"):
		return OfLibrary
	case strings.HasPrefix(f.file, "<") && strings.Contains(caller.file, "-packages/"):
		return OfLibrary // decorators and dataclasses make functions from a text
	case !c.OfJob(f.file):
		return OfModel
	case libraryFile.MatchString(f.file):
		return OfLibrary
	}
	return OfJob
}

// canHaveMoreLines reports whether the lines after an exception can be its message. Only an exception that nobody
// has caught has a stack that begins at the top of the program.
func (e *exception) canHaveMoreLines() bool {
	frames := e.visible()
	uncaught := len(frames) > 0 && frames[0].function == "<module>"
	oneLine := oneLineTypes.MatchString(e.kind) && e.kind != "httpx.HTTPStatusError" && e.kind != "httpx2.HTTPStatusError"
	return uncaught && !oneLine && !strings.HasPrefix(e.message, "No module named")
}

// errno returns the name of the system's error with which the message of an OSError begins.
func (e *exception) errno() string {
	m := errnoPrefix.FindStringSubmatch(e.message)
	if m == nil || !oneLineTypes.MatchString(e.kind) {
		return ""
	}
	number, _ := strconv.Atoi(m[1]) // a number that is too long has no name
	return unix.ErrnoName(syscall.Errno(number))
}

// raisedByHandlerOf reports whether e comes from a raise statement in the function that has caught another exception.
func (e *exception) raisedByHandlerOf(caught *exception) bool {
	if len(e.frames) == 0 || len(caught.frames) == 0 {
		return false
	}
	at, handler := e.frames[len(e.frames)-1], caught.frames[0]
	return at.file == handler.file && at.function == handler.function && strings.Contains(at.source, "raise ")
}

// importedByJob reports whether the job's code has chosen a failed import. importlib.import_module can get its
// argument from the model.
func (c Crash) importedByJob(e *exception) bool {
	frames := e.visible()
	if len(frames) == 0 {
		return false
	}
	name := ""
	if m := missingText.FindStringSubmatch(e.message); m != nil {
		name = m[1]
	}
	// In "cannot import name 'f' from 'solution' (/tmp/solution.py)", the file can be the model's.
	if _, file, ok := strings.Cut(e.message, "' (/"); ok && !c.OfJob("/"+strings.TrimSuffix(file, ")")) {
		return false
	}
	// A file or a folder of the model can hide a package that is installed.
	if strings.HasSuffix(e.message, "is not a package") || strings.HasSuffix(e.message, "(unknown location)") {
		return false
	}
	last := frames[len(frames)-1]
	if last.file == "<string>" {
		return c.Inline && name != "" && (hasWord(c.Source(""), "import "+name) || hasWord(c.Source(""), "from "+name))
	}
	return importLine.MatchString(last.source) || strings.Contains(last.source, "raise ") ||
		name != "" && (strings.Contains(last.source, `"`+name) || strings.Contains(last.source, `'`+name))
}

// startedByJob returns a missing program that the job's code names, or "".
func (c Crash) startedByJob(e *exception) string {
	m := missingFile.FindStringSubmatch(e.line)
	if m == nil || len(e.frames) == 0 || e.frames[len(e.frames)-1].function != "_execute_child" {
		return ""
	}
	var files []string
	for _, f := range e.frames {
		if !strings.HasSuffix(f.file, "/subprocess.py") && !strings.Contains(f.file, "/asyncio/") {
			files = append(files, f.file)
		}
	}
	// subprocess raises the same error for a missing working directory.
	asFolder := regexp.MustCompile(`cwd\s*=\s*["']` + regexp.QuoteMeta(m[1]) + `["']`)
	if !c.quotedIn(files, m[1]) || slices.ContainsFunc(files, func(file string) bool { return asFolder.MatchString(c.Source(file)) }) {
		return ""
	}
	return m[1]
}
