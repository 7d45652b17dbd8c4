package blame

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// outageTypes matches the types of OUTAGES in blame.py, and their subclasses, that [outageText] does not.
	outageTypes = regexp.MustCompile(`^(socket\.gaierror|(httpx2?|httpcore2?)\.(Read|Write|Close|Proxy)Error|` +
		`(requests|urllib3)\.exceptions\.(Proxy|Protocol|ChunkedEncoding|Retry|ReadTimeout|SSL)Error|` +
		`aiohttp\.[\w.]*(ClientOS|ClientPayload|Timeout)Error|(openai|litellm)\.[\w.]*InternalServerError|torch\.[\w.]*OutOfMemoryError)$`)
	// reportingTypes matches the types whose message comes from the system or a client. Any other message can be a
	// text of the model, such as what its code has printed.
	reportingTypes = regexp.MustCompile(`^(OSError|urllib\.error\.URLError|sqlite3\.OperationalError)$`)
	// outageStatus matches how urllib, requests, httpx, aiohttp and the SDKs of models begin to report OUTAGE_STATUSES.
	outageStatus = regexp.MustCompile(`^[\w.]+\.\w*(HTTP|Status|Response|API)\w*Error: (HTTP Error |(Client|Server) error '|Error code: )?(429|50[234])(:|, message=| -| [A-Z]|$)`)
	networkFile  = regexp.MustCompile(`/(socket|ssl)\.py$|/aiohttp/`)
	importLine   = regexp.MustCompile(`(^|[:;]\s*)(import|from) `)
	missingFile  = regexp.MustCompile(`^FileNotFoundError: \[Errno 2\] No such file or directory: '([^']+)'$`)
	// oneLineTypes matches the types whose message has one line.
	oneLineTypes = regexp.MustCompile(`^(Connection\w*Error|OSError|TimeoutError|FileNotFoundError|(urllib|socket|http|httpx2?|requests)\.[\w.]+)$`)
)

// inPython reads a traceback. The outermost exception that proves something counts.
func (c Crash) inPython(lines []string) Finding {
	chain := finalExceptions(lines)
	if len(chain) == 0 || !slices.ContainsFunc(chain, c.beginsInProgram) || slices.ContainsFunc(chain, c.ranPolicyCode) {
		return Finding{}
	}
	if last := chain[len(chain)-1]; last.more && !last.canHaveMoreLines() {
		return Finding{} // the program has logged this error, has gone on, and has ended for another reason
	}
	for i, e := range slices.Backward(chain) {
		isImport := e.kind == "ImportError" || e.kind == "ModuleNotFoundError"
		switch {
		case e.isOutage():
			return Finding{Verdict: Outage, Error: e.line}
		case isImport && e.handled && i+1 < len(chain) && !chain[i+1].raisedByHandlerOf(e):
			return Finding{} // the import was optional, and the code that replaces it has failed
		case isImport && c.importedByJob(e):
			return Finding{Verdict: Job, Error: e.line}
		case c.startedByJob(e):
			return Finding{Verdict: Job, Error: e.line, Program: true}
		}
	}
	return Finding{}
}

func (c Crash) beginsInProgram(e *exception) bool {
	frames := e.visible()
	return len(frames) > 0 && (c.Begins(frames[0].file) || c.Inline && frames[0].file == "<string>")
}

// ranPolicyCode reports whether a stack has code that the model can have written. Such code can import anything,
// and connect to any address.
func (c Crash) ranPolicyCode(e *exception) bool {
	frames := e.visible()
	for i, f := range frames {
		var caller frame
		if i > 0 {
			caller = frames[i-1]
		}
		inLibrary := strings.Contains(f.file, "-packages/")
		switch {
		case i > 0 && f.function == "<module>" && !inLibrary && !importLine.MatchString(caller.source):
			return true // exec or runpy has run it
		case c.Inline && f.file == "<string>", strings.HasSuffix(f.file, ".pyx"):
		case strings.HasPrefix(f.file, "<") && strings.Contains(caller.file, "-packages/"):
			// Decorators and dataclasses make functions from a text.
		case !c.OfJob(f.file):
			return true
		}
	}
	return false
}

// canHaveMoreLines reports whether the lines after an exception can be its message. Only an exception that nobody
// has caught has a stack that begins at the top of the program.
func (e *exception) canHaveMoreLines() bool {
	frames := e.visible()
	uncaught := len(frames) > 0 && frames[0].function == "<module>"
	oneLine := oneLineTypes.MatchString(e.kind) && e.kind != "httpx.HTTPStatusError" && e.kind != "httpx2.HTTPStatusError"
	return uncaught && !oneLine && !strings.HasPrefix(e.message, "No module named")
}

// isOutage goes by the type. ValueError("cannot parse: connection refused") is none.
func (e *exception) isOutage() bool {
	if e.kind == "TimeoutError" || e.kind == "socket.timeout" || e.kind == "BrokenPipeError" {
		// The model's code causes them too, with an endless loop or by ending before it has read its input.
		return slices.ContainsFunc(e.frames, func(f frame) bool { return networkFile.MatchString(f.file) })
	}
	return outageText.MatchString(e.kind) || outageTypes.MatchString(e.kind) || outageStatus.MatchString(e.line) ||
		reportingTypes.MatchString(e.kind) && outageText.MatchString(e.message)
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

// startedByJob reports whether a program is missing that the job's code names, and the model does not.
func (c Crash) startedByJob(e *exception) bool {
	m := missingFile.FindStringSubmatch(e.line)
	if m == nil || len(e.frames) == 0 || e.frames[len(e.frames)-1].function != "_execute_child" || c.policyNames(m[1]) {
		return false
	}
	var files []string
	for _, f := range e.frames {
		if !strings.HasSuffix(f.file, "/subprocess.py") && !strings.Contains(f.file, "/asyncio/") {
			files = append(files, f.file)
		}
	}
	// subprocess raises the same error for a missing working directory.
	asFolder := regexp.MustCompile(`cwd\s*=\s*["']` + regexp.QuoteMeta(m[1]) + `["']`)
	return c.quotedIn(files, m[1]) && !slices.ContainsFunc(files, func(file string) bool { return asFolder.MatchString(c.Source(file)) })
}
