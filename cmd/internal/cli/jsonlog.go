package cli

import (
	"bufio"
	"context"
	"io"
	"log"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"focus/cmd/internal/job"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
)

const logFormatFlag = "log-format"

// jsonLog is a standard error whose lines are JSON objects with a time, a level and a message. It is safe for
// concurrent use.
type jsonLog struct {
	logger  *slog.Logger
	secrets *secret.Set
	// release gives [os.Stderr] back, if the log has taken it.
	release func()
}

func newJSONLog(w io.Writer, secrets *secret.Set) *jsonLog {
	return &jsonLog{logger: slog.New(slog.NewJSONHandler(w, nil)), secrets: secrets, release: func() {}}
}

// InFormat returns a writer that prints lines and warnings to the [Output] w in a format.
func InFormat(w io.Writer, format job.LogFormat, secrets *secret.Set) io.Writer {
	if format != job.LogJSON {
		return w
	}
	return newJSONLog(unmasked(w), secrets)
}

// Write logs the text as one message, so that a traceback stays together.
func (l *jsonLog) Write(text []byte) (int, error) {
	message := strings.Trim(string(text), "\r\n")
	if message != "" {
		l.log(slog.LevelInfo, message)
	}
	return len(text), nil
}

func (l *jsonLog) warn(w notice.Warning) {
	l.log(slog.LevelWarn, w.Text, slog.String("code", w.Code.Name))
}

func (l *jsonLog) log(level slog.Level, message string, more ...slog.Attr) {
	// Secrets are hidden before the encoding, which could escape a part of one.
	l.logger.LogAttrs(context.Background(), level, l.secrets.Hide(message), more...)
}

// useLogFormat makes the standard error of a command line a [jsonLog], if the format is JSON. Call it before any
// goroutine prints.
func useLogFormat(c *cobra.Command, format job.LogFormat) {
	if _, isJSON := c.ErrOrStderr().(*jsonLog); isJSON || format != job.LogJSON {
		return
	}
	raw := unfiltered(c.ErrOrStderr())
	secrets := secret.Of(c.Context())
	if raw != io.Writer(os.Stderr) {
		c.Root().SetErr(newJSONLog(unmasked(raw), secrets))
		return
	}
	original := *os.Stderr
	l := newJSONLog(unmasked(&original), secrets)
	l.release = takeStderr(l)
	c.Root().SetErr(l)
}

// lastLinesTimeout is how long the end of a command waits for a child process that has inherited [os.Stderr].
const lastLinesTimeout = 3 * time.Second

// takeStderr sends to w each line that a user's Go code or a library prints to [os.Stderr], until release is called.
func takeStderr(w io.Writer) (release func()) {
	lines, pipe, err := os.Pipe()
	if err != nil {
		return func() {} // the lines of focus itself are still JSON
	}
	// The file is changed in place, because loggers keep the pointer. Descriptor 2 stays as it is: the runtime writes
	// a crash to it when no goroutine reads the pipe any more.
	original := *os.Stderr
	*os.Stderr = *pipe
	// log.Fatal exits at once, so its line must not wait in the pipe.
	logsToStderr := log.Writer() == io.Writer(os.Stderr)
	if logsToStderr {
		log.SetOutput(w)
	}
	var copying sync.WaitGroup
	copying.Go(func() { copyLines(w, lines) })
	return func() {
		*os.Stderr = original
		if logsToStderr {
			log.SetOutput(os.Stderr)
		}
		// The errors of a pipe that is given up change nothing.
		_ = pipe.Close()
		_ = lines.SetReadDeadline(time.Now().Add(lastLinesTimeout))
		copying.Wait()
		_ = lines.Close()
	}
}

// copyLines writes each line of r in one call. A very long line takes several.
func copyLines(w io.Writer, r io.Reader) {
	lines := bufio.NewReaderSize(r, 1<<20)
	for {
		line, _, err := lines.ReadLine()
		if err != nil {
			return
		}
		_, _ = w.Write(line) // a log reports no error
	}
}

// logFormatIn returns the format that a command line names, even if the parser refuses one of its other flags.
func logFormatIn(args []string) (format job.LogFormat) {
	for i, arg := range args {
		if arg == "--" {
			break
		}
		if value, ok := strings.CutPrefix(arg, "--"+logFormatFlag+"="); ok {
			format = job.LogFormat(value)
		} else if arg == "--"+logFormatFlag && i+1 < len(args) {
			format = job.LogFormat(args[i+1])
		}
	}
	return format
}

// printError prints an error that has no secrets.
func printError(w io.Writer, text string) {
	if l, ok := w.(*jsonLog); ok {
		l.log(slog.LevelError, text)
		return
	}
	for line := range strings.SplitSeq(text, "\n") {
		_, _ = io.WriteString(w, "focus: "+safe(line)+"\n") // there is no other place to say it
	}
}
