package blame

import (
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
)

// exception is one exception in a traceback of Python.
type exception struct {
	frames []frame
	// line has its type and the first line of its message. more has the other lines.
	line, kind, message string
	more                []string
	// handled says that the next exception was raised while this one was handled, and does not name it as its cause.
	handled bool
}

// frame is a line of a stack. source is empty if Python does not know the text of the file.
type frame struct{ file, function, source string }

var (
	frameLine     = lazyregexp.New(`^  File "(.*)", line \d+(?:, in (.*))?$`)
	exceptionLine = lazyregexp.New(`^([A-Za-z_][\w.<>]*)(?:: (.*))?$`)
	// groupMargin and groupRule match what an ExceptionGroup draws beside and between its members.
	groupMargin = lazyregexp.New(`^ {2,}[|+]( |$)`)
	groupRule   = lazyregexp.New(`^ {2,}\+-[-+]*( \S+ -+)?$`)
	// shutdownLine matches what Python prints after the error that ends it.
	shutdownLine = lazyregexp.New(`^(Exception ignored|Unclosed |Task was destroyed|Task exception was never|\S+:\d+: \w*Warning: )`)
)

// finalExceptions returns the last traceback with its causes and the members of its groups, in their printed order.
func finalExceptions(lines []string) (chain []*exception) {
	var open *exception
	// linked says that the next exception belongs to the chain, and ignored that Python prints it while it ends.
	var linked, ignored bool
	for _, line := range lines {
		if groupRule.MatchString(line) {
			linked = strings.Contains(strings.TrimSpace(line), " ")
			continue
		}
		line = groupMargin.ReplaceAllString(line, "")
		switch {
		case strings.TrimSpace(line) == "":
		case shutdownLine.MatchString(line):
			// A warning has no traceback of its own, so one that follows it is the program's.
			ignored = !strings.Contains(line, "Warning: ") && len(chain) > 0
			open = nil
		case strings.HasSuffix(line, "Traceback (most recent call last):") && ignored:
		case strings.HasSuffix(line, "Traceback (most recent call last):"):
			if !linked {
				chain = nil
			}
			open = &exception{}
			chain = append(chain, open)
			linked = false
		case open == nil:
		case strings.HasPrefix(line, "During handling of the above exception"):
			open.handled = true
			linked = true
		case strings.HasPrefix(line, "The above exception was the direct cause"):
			linked = true
		case linked:
			// This exception was never raised, so it has no traceback.
			open = &exception{}
			chain = append(chain, open)
			linked = false
			open.read(line)
		default:
			open.read(line)
		}
	}
	return chain
}

// read adds a line of the traceback.
func (e *exception) read(line string) {
	if e.line != "" {
		e.more = append(e.more, line)
		return
	}
	if m := frameLine.FindStringSubmatch(line); m != nil {
		e.frames = append(e.frames, frame{file: m[1], function: m[2]})
		return
	}
	if m := exceptionLine.FindStringSubmatch(line); m != nil {
		e.line = line
		e.kind, e.message = m[1], m[2]
		return
	}
	if n := len(e.frames); n > 0 && e.frames[n-1].source == "" {
		e.frames[n-1].source = strings.TrimSpace(line)
	}
}

// visible returns the frames without the frames of Python's own import machinery.
func (e *exception) visible() []frame {
	return slices.DeleteFunc(slices.Clone(e.frames), func(f frame) bool {
		return strings.HasPrefix(f.file, "<frozen ") || strings.Contains(f.file, "/importlib/") || strings.HasSuffix(f.file, "/runpy.py")
	})
}
