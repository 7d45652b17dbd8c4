package harbor

import (
	"context"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"
	"unicode/utf8"

	"focus/internal/sandbox/internal/initproc"
	"focus/internal/sandbox/internal/wire"
	"focus/internal/text/lazyregexp"
)

// list describes files. Two sandboxes of one image can lie on different machines, where the times of its files differ.
// So the content of a file is always its hash, except for byte code, and Recent means since the sandbox has started.
func (s *Sandbox) list(ctx context.Context, l initproc.Listing) ([]initproc.Entry, error) {
	var script strings.Builder
	script.WriteString("declare -gA seen=()\npaths=() links=() plain=()\n")
	for i, pattern := range l.Patterns {
		function := "find_below"
		if pattern.Program {
			function = "find_programs"
		}
		fmt.Fprintf(&script, "%s %d %s\n", function, i, bashPattern(pattern.Glob))
	}
	out, err := s.asRoot(ctx, script.String()+"find_below 0"+quoteAll(l.Paths)+"\ndescribe_found")
	if err != nil {
		return nil, err
	}
	return parseListing(string(out), s.began)
}

// patternPart matches an escaped character, a class, a wildcard, or plain text.
var patternPart = lazyregexp.New(`(?s)\\.|\[\^?[\w.-]+\]|[*?]|[^\\*?[]+|.`)

// bashPattern returns a pattern of [path.Match] as a word of bash.
func bashPattern(glob string) string {
	return patternPart.ReplaceAllStringFunc(glob, func(part string) string {
		if part == "*" || part == "?" || len(part) > 1 && part[0] == '[' {
			return part
		}
		return quote(strings.TrimPrefix(part, `\`))
	})
}

// parseListing reads what find_below and describe_found in files.bash have printed.
func parseListing(text string, began int64) ([]initproc.Entry, error) {
	next := func() (field string) {
		field, text, _ = strings.Cut(text, "\x00")
		return field
	}
	patterns := map[string]int{}
	for index := next(); index != ""; index = next() {
		patterns[next()], _ = strconv.Atoi(index)
	}
	links := map[string]initproc.Entry{}
	for name := next(); name != ""; name = next() {
		folder := next()
		content := strings.TrimSuffix(next(), "\n\n")
		target := path.Join(folder, content)
		if path.IsAbs(content) {
			target = path.Clean(content)
		}
		links[name] = initproc.Entry{Content: content, Target: target}
	}
	stats := next()
	hashes := parseHashes(text)
	var entries []initproc.Entry
	// No path has two slashes in a row, so this also ends a name with a line break.
	for line := range strings.SplitSeq(stats, "//\n") {
		words := strings.SplitN(line, " ", 4)
		if len(words) < 4 {
			continue
		}
		name := words[3]
		if !utf8.ValidString(name) {
			return nil, &wire.Error{Text: fmt.Sprintf("the name %q is not UTF-8", name)}
		}
		mode, _ := strconv.ParseUint(words[0], 16, 32)
		changed, _ := strconv.ParseInt(words[2], 10, 64)
		e := links[name]
		e.Path = name
		e.Pattern = patterns[name]
		e.Mode = fileMode(uint32(mode))
		if e.Mode.IsRegular() {
			e.Recent = changed >= began
			e.Content = hashes[name]
			if e.Content == "" {
				e.Content = fmt.Sprintf("%s bytes of %d", words[1], changed)
			}
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// parseHashes reads the lines of sha256sum. One that begins with a backslash has an escaped name.
func parseHashes(text string) map[string]string {
	unescape := strings.NewReplacer(`\\`, `\`, `\n`, "\n", `\r`, "\r")
	hashes := map[string]string{}
	for line := range strings.SplitSeq(text, "\n") {
		line, escaped := strings.CutPrefix(line, `\`)
		hash, name, _ := strings.Cut(line, "  ")
		if escaped {
			name = unescape.Replace(name)
		}
		hashes[name] = hash
	}
	return hashes
}

// fileMode converts a mode of Linux.
func fileMode(bits uint32) fs.FileMode {
	types := map[uint32]fs.FileMode{
		0o01: fs.ModeNamedPipe, 0o02: fs.ModeDevice | fs.ModeCharDevice, 0o04: fs.ModeDir,
		0o06: fs.ModeDevice, 0o12: fs.ModeSymlink, 0o14: fs.ModeSocket,
	}
	mode := fs.FileMode(bits&0o777) | types[bits>>12]
	for bit, flag := range specialBits {
		if bits&bit != 0 {
			mode |= flag
		}
	}
	return mode
}
