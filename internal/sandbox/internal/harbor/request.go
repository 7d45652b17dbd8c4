package harbor

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"focus/internal/sandbox/internal/initproc"
	"focus/internal/sandbox/internal/wire"
	"focus/internal/text/lazyregexp"
)

const (
	stateDir = "/.focus/state/"
	// maxInline is the longest script within the command of an exec. In base64 it has 60 KiB, and Modal refuses a
	// command of more than 64 KiB: see ARG_MAX_BYTES in modal/sandbox.py.
	maxInline = 45 << 10
	// pollTime is how long serve.bash waits for an answer in one exec.
	pollTime = 20 * time.Second
	// usualTime bounds a request that runs no command.
	usualTime = 30 * time.Minute
)

// shortage matches the errors of a machine that is short of something.
var shortage = lazyregexp.New(`No space left|quota exceeded|Cannot allocate|temporarily unavailable|Input/output error`)

// errKilled says that a process in the sandbox has killed the worker of a request.
var errKilled = errors.New("a process of focus was killed there")

// request is a script for serve.bash.
type request struct {
	id, user, script string
	// limit is the time limit of its command, if it runs one.
	limit time.Duration
}

func (s *Sandbox) newID() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastID++
	return strconv.Itoa(s.lastID)
}

// asRoot runs a script that starts no command.
func (s *Sandbox) asRoot(ctx context.Context, script string) ([]byte, error) {
	return s.loseIfKilled(s.send(ctx, request{id: s.newID(), user: root, script: script}))
}

func (s *Sandbox) loseIfKilled(out []byte, err error) ([]byte, error) {
	if errors.Is(err, errKilled) {
		return nil, s.lose(err.Error())
	}
	return out, err
}

// send runs a script once, after the puts that wait, and returns what it has printed.
func (s *Sandbox) send(ctx context.Context, r request) ([]byte, error) {
	s.mu.Lock()
	puts := s.puts.take()
	answered := s.answered
	s.answered = nil
	check := ""
	if !s.hasSent {
		check = "check_witness\n"
	}
	s.hasSent = true
	s.mu.Unlock()
	if puts != "" && r.user != root {
		if _, err := s.asRoot(ctx, puts); err != nil {
			return nil, err
		}
		puts = ""
	}
	script := fmt.Sprintf("forget %s\nmark=%d\n%s%s\n", strings.Join(answered, " "), s.mark, check+puts, r.script)
	// In base64, a command such as `pgrep -f server.py` does not find its own text in the list of processes.
	argument := base64.StdEncoding.EncodeToString([]byte(script))
	if len(script) > maxInline {
		argument = stateDir + r.id + ".script"
		if err := s.upload(ctx, []byte(script), argument); err != nil {
			return nil, err
		}
	}
	command := "receive " + r.id + " " + argument
	// This is far beyond the time after which commands.bash ends any command.
	for range (31*r.limit + usualTime) / pollTime {
		a, err := s.poll(ctx, r, command)
		if err != nil {
			return nil, err
		}
		if a.status != "pending" {
			return s.result(ctx, r.id, a)
		}
		command = "answer " + r.id
	}
	return nil, s.lose("a request does not end")
}

// answer is what one exec has printed.
type answer struct {
	status string
	size   int
	// data is shorter than size if it must be downloaded.
	data []byte
}

func (s *Sandbox) poll(ctx context.Context, r request, command string) (a answer, err error) {
	err = s.persist(ctx, func() error {
		output, err := s.exec(ctx, "exec /.focus/bin/focus /.focus/serve "+command, r.user, "/")
		if err != nil {
			return err
		}
		var ok bool
		a, ok = parseAnswer(output, r.id)
		if !ok {
			return s.noAnswer(output)
		}
		return nil
	})
	return a, err
}

// parseAnswer reads the output of an exec, which can also have lines of the provider.
func parseAnswer(output, id string) (a answer, ok bool) {
	head, text, complete := cutAnswer(output, id)
	if head == "pending" || head == "killed" {
		return answer{status: head}, true
	}
	if _, err := fmt.Sscanf(head, "%s %d", &a.status, &a.size); err != nil || a.status == "end" {
		return a, false
	}
	if data, err := base64.StdEncoding.DecodeString(text); err == nil && complete {
		a.data = data
	}
	return a, true
}

// cutAnswer returns the rest of the first line with the mark of a request, and the text up to the closing line.
func cutAnswer(output, id string) (head, text string, complete bool) {
	mark := "focus-" + id + " "
	// An exec in a terminal ends each line with two characters.
	_, rest, _ := strings.Cut(strings.ReplaceAll(output, "\r", ""), mark)
	head, rest, _ = strings.Cut(rest, "\n")
	text, _, complete = strings.Cut(rest, mark+"end")
	return head, text, complete
}

// noAnswer returns the failure of an exec. A program of the model can have printed the output, so no word of it counts.
func (s *Sandbox) noAnswer(output string) error {
	return &failure{unclear, "exec gave no answer: " + brief(s.provider.bridge.secrets.Scrub(output))}
}

// result returns the data of an answer, or its error.
func (s *Sandbox) result(ctx context.Context, id string, a answer) (_ []byte, err error) {
	if a.status == "killed" {
		return nil, errKilled
	}
	if len(a.data) != a.size {
		file := stateDir + id + ".err"
		if a.status == "ok" {
			file = stateDir + id + ".out"
		}
		a.data, err = s.download(ctx, file, a.size)
		if err != nil {
			return nil, err
		}
	}
	s.mu.Lock()
	s.answered = append(s.answered, id)
	s.mu.Unlock()
	if a.status == "ok" {
		return a.data, nil
	}
	text := brief(strings.ReplaceAll(string(a.data), "/.focus/bin/", ""))
	switch {
	case a.status == initproc.ErrNotExist.Kind || a.status == initproc.ErrTooLarge.Kind:
		return nil, &wire.Error{Kind: a.status, Text: text}
	case a.status == "refused" && !shortage.MatchString(text):
		return nil, &wire.Error{Text: text}
	}
	// The disk or the memory that has run out can belong to the provider's machine, so the model is not blamed.
	return nil, s.lose(text)
}

func (s *Sandbox) exec(ctx context.Context, command, user, dir string) (output string, err error) {
	err = s.provider.bridge.call(ctx, "exec", map[string]any{"Name": s.name, "Command": command, "User": user, "Dir": dir}, &output)
	return output, err
}

// scratchName returns a new name on this machine.
func (s *Sandbox) scratchName() string { return filepath.Join(s.provider.bridge.Scratch, rand.Text()) }

func (s *Sandbox) upload(ctx context.Context, content []byte, to string) error {
	file := s.scratchName()
	defer func() { _ = os.Remove(file) }() // the folder is removed with the job
	// The user of the request must be able to read it, and to empty it.
	if err := errors.Join(os.WriteFile(file, content, 0o600), os.Chmod(file, 0o666)); err != nil {
		return s.end(err)
	}
	return s.ask(ctx, "upload", map[string]any{"From": file, "To": to})
}

func (s *Sandbox) download(ctx context.Context, from string, size int) (content []byte, err error) {
	file := s.scratchName()
	defer func() { _ = os.Remove(file) }() // the folder is removed with the job
	err = s.persist(ctx, func() error {
		if err := s.provider.bridge.call(ctx, "download", map[string]any{"Name": s.name, "From": from, "To": file}, nil); err != nil {
			return err
		}
		// A process in the sandbox can have put a link there, which would lead to a file of this machine.
		if info, err := os.Lstat(file); err != nil || !info.Mode().IsRegular() || info.Size() != int64(size) {
			return &failure{unclear, "a download is not complete"}
		}
		content, err = os.ReadFile(file)
		return err
	})
	return content, err
}

// quote returns a text as one word of bash.
func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

func quoteAll(words []string) string {
	var line strings.Builder
	for _, w := range words {
		line.WriteString(" " + quote(w))
	}
	return line.String()
}

// format returns a word of bash with which printf prints any bytes.
func format(content []byte) string {
	word := bytes.NewBufferString("'")
	for _, b := range content {
		// Bash uses 1 and 127 to mark quoted characters.
		if b == 0 || b == 1 || b == 127 || b == '\'' || b == '\\' || b == '%' {
			fmt.Fprintf(word, `\%03o`, b)
		} else {
			word.WriteByte(b)
		}
	}
	return word.String() + "'"
}
