package blame

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
)

var (
	// nodeHead matches the first line of an error as Node.js prints it, and captures its class and its message.
	nodeHead = regexp.MustCompile(`^(?:<ref \*\d+> )?(\w*(?:Error|Exception)\b(?: \[\w+\])?)(?:: (.*))?`)
	// nodeBody matches the lines after it: the stack, the properties, and the files that have required a module.
	nodeBody = regexp.MustCompile(`^(\s.*|[}\]]*|Require stack:|Emitted 'error' event.*|- /.*)$`)
	// nodeFile captures a file in a stack or in the message about a missing module.
	nodeFile = regexp.MustCompile(`(?:^\s+at (?:.* \(|async )?|^- |imported from )((?:file://)?/.*?)(?::\d+:\d+\)?(?: \{|,)?)?$`)
	nodeEval = regexp.MustCompile(`^\s+at .*(eval at |\[eval\]|\[stdin\]|evalmachine\.)`)
	// nodeProperty captures the properties and causes that come from the system or a client.
	nodeProperty = regexp.MustCompile(`^\s+(?:code: '(\w+)'|status(?:Code)?: (\d+),?$|\[?cause\]?: (\w+Error))`)
	// nodeOutage matches those that mean an outage, and that [outageText] does not match.
	nodeOutage = regexp.MustCompile(`^(E(TIMEDOUT|NETUNREACH|NETDOWN|HOSTDOWN|NOSPC|DQUOT|MFILE|NFILE)|UND_ERR_(SOCKET|\w+_TIMEOUT)|429|50[234])$`)
)

// inNode reads an error that nobody has caught, or that console.error has printed last.
func (c Crash) inNode(lines []string) Finding {
	if c.Python {
		return Finding{} // a tool has started Node.js
	}
	if strings.HasPrefix(lines[len(lines)-1], "Node.js v") {
		lines = lines[:len(lines)-1]
	}
	from := len(lines) - 1
	for from >= 0 && nodeBody.MatchString(lines[from]) {
		from--
	}
	if from < 0 {
		return Finding{}
	}
	head := nodeHead.FindStringSubmatch(lines[from])
	lines = lines[from:]
	files, ofJob := c.nodeFiles(lines)
	if head == nil || !ofJob || !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, "    at ") }) {
		return Finding{}
	}
	// The message is left out, because it can be a text of the model.
	signs := []string{head[1]}
	for _, line := range lines {
		if m := nodeProperty.FindStringSubmatch(line); m != nil {
			signs = append(signs, m[1]+m[2]+m[3])
		}
	}
	if slices.ContainsFunc(signs, func(sign string) bool { return outageText.MatchString(sign) || nodeOutage.MatchString(sign) }) {
		return Finding{Verdict: Outage, Error: lines[0]}
	}
	isMissing := slices.Contains(signs, "MODULE_NOT_FOUND") || slices.Contains(signs, "ERR_MODULE_NOT_FOUND")
	// A path can be that of a file which the model was to write.
	if m := missingText.FindStringSubmatch(head[2]); m != nil && isMissing && !strings.ContainsAny(m[1][:1], "./") && c.quotedIn(files, m[1]) {
		return Finding{Verdict: Job, Error: lines[0]}
	}
	// The stack of spawn has no file of the program.
	if m := programText.FindStringSubmatch(head[2]); m != nil && slices.Contains(signs, "ENOENT") && !c.policyNames(m[1]) && c.quotedIn(append(files, ""), m[1]) {
		return Finding{Verdict: Job, Error: lines[0], Program: true}
	}
	return Finding{}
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
