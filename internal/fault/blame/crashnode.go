package blame

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"focus/internal/text/lazyregexp"
)

var (
	// nodeHead matches the first line of an error as Node.js prints it, and captures its class and its message.
	nodeHead = lazyregexp.New(`^(?:<ref \*\d+> )?(\w*(?:Error|Exception)\b(?: \[\w+\])?)(?:: (.*))?`)
	// nodeBody matches the lines after it: the stack, the properties, and the files that have required a module.
	nodeBody = lazyregexp.New(`^(\s.*|[}\]]*|Require stack:|Emitted 'error' event.*|- /.*)$`)
	// nodeFile captures a file in a stack or in the message about a missing module.
	nodeFile = lazyregexp.New(`(?:^\s+at (?:.* \(|async )?|^- |imported from )((?:file://)?/.*?)(?::\d+:\d+\)?(?: \{|,)?)?$`)
	nodeEval = lazyregexp.New(`^\s+at .*(eval at |\[eval\]|\[stdin\]|evalmachine\.)`)
	// nodeProperty captures the properties and causes that come from the system or a client.
	nodeProperty = lazyregexp.New(`^\s+(?:code: '(\w+)'|status(?:Code)?: (\d+),?$|\[?cause\]?: (\w+Error))`)
	// nodeSDK captures the maker of the SDK of a model's API from a file of it.
	nodeSDK   = lazyregexp.New(`/node_modules/(?:(openai)|@(anthropic)-ai/sdk)/`)
	nodeErrno = lazyregexp.New(`^E(AI_)?[A-Z]+$`)
)

// inNode reads an error that nobody has caught, or that console.error has printed last.
func (c Crash) inNode(lines []string) []Evidence {
	if c.Python {
		return nil // a tool has started Node.js
	}
	if strings.HasPrefix(lines[len(lines)-1], "Node.js v") {
		lines = lines[:len(lines)-1]
	}
	from := len(lines) - 1
	for from >= 0 && nodeBody.MatchString(lines[from]) {
		from--
	}
	if from < 0 {
		return nil
	}
	head := nodeHead.FindStringSubmatch(lines[from])
	lines = lines[from:]
	files, ofJob := c.nodeFiles(lines)
	if head == nil || !ofJob || !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, "    at ") }) {
		return nil
	}
	e := Evidence{Types: []string{head[1]}, Text: head[2]}
	for _, line := range lines {
		if m := nodeProperty.FindStringSubmatch(line); m != nil {
			e.addProperty(m[1], m[2], m[3])
		}
	}
	// Node.js prints no module before a class.
	if m := nodeSDK.FindStringSubmatch(strings.Join(files, "\n")); m != nil {
		e.Types = append(e.Types, m[1]+m[2]+"."+head[1])
	}
	isMissing := slices.Contains(e.Types, "MODULE_NOT_FOUND") || slices.Contains(e.Types, "ERR_MODULE_NOT_FOUND")
	// A missing path does not count as a missing package, because it can be a file that the model was to write.
	if m := missingText.FindStringSubmatch(e.Text); m != nil && isMissing {
		e.MissingPackage = !strings.ContainsAny(m[1][:1], "./") && c.quotedIn(files, m[1])
	}
	// The stack of spawn has no file of the program.
	if m := programText.FindStringSubmatch(e.Text); m != nil && e.Errno == "ENOENT" && c.quotedIn(append(files, ""), m[1]) {
		e.MissingProgram = m[1]
	}
	return []Evidence{e}
}

// addProperty adds what one match of [nodeProperty] has captured.
func (e *Evidence) addProperty(code, status, cause string) {
	switch {
	case status != "":
		e.Status, _ = strconv.Atoi(status) // a number that is too long is no status
	case nodeErrno.MatchString(code):
		e.Errno = code
	default:
		e.Types = append(e.Types, code+cause)
	}
}

// nodeFiles returns the files that an error names, and whether none of its code can be the model's.
func (c Crash) nodeFiles(lines []string) (files []string, ofJob bool) {
	for _, line := range lines {
		if nodeEval.MatchString(line) {
			return nil, false
		}
		m := nodeFile.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		file := m[1]
		if address, err := url.Parse(file); err == nil && address.Scheme == "file" {
			file = address.Path
		}
		if !c.OfJob(file) {
			return nil, false
		}
		files = append(files, file)
	}
	return files, true
}
