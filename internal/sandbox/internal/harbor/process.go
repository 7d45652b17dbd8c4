package harbor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"focus/internal/sandbox/internal/initproc"
	"focus/internal/text/lazyregexp"
)

// hundredth is the unit of time in commands.bash.
const hundredth = 10 * time.Millisecond

// process is a command. To save round trips, it starts only when its output or its end is asked for, and its input is
// sent with that request.
type process struct {
	initproc.Command
	job string
	// over is closed when an interactive command has ended, or has all its input. Until then, wait costs no request.
	over     chan struct{}
	overOnce sync.Once

	// mu is held during a request for the command.
	mu    sync.Mutex
	input []byte
	// used is its time so far, and cpu the CPU time of its processes when that was counted.
	used, cpu    int
	begun, ended bool
}

func (p *process) setOver() { p.overOnce.Do(func() { close(p.over) }) }

// shell is the bash of a command with Shell, which has stayed because it has jobs.
type shell struct {
	job, user string
	pid       int
	env       []string
}

func (s *Sandbox) start(c initproc.Command, input []byte) int {
	p := &process{Command: c, job: s.newID(), input: slices.Clone(input), over: make(chan struct{})}
	id, _ := strconv.Atoi(p.job)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.processes[id] = p
	return id
}

func (s *Sandbox) process(id int) *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.processes[id]
}

// assignment matches the variables that bash can set.
var assignment = lazyregexp.New(`^[A-Za-z_]\w*=`)

// settings returns the lines that describe a command to commands.bash. They have the input that was not sent yet.
func (s *Sandbox) settings(p *process) string {
	text := fmt.Sprintf("job=$state/%s limit=%d keep=%d used=%d last_cpu=%d omitted=0 earlier=()\ninput() { printf -- %s; }\n",
		p.job, p.Time/hundredth, p.Output, p.used, p.cpu, format(p.input))
	p.input = nil
	if p.begun {
		return text
	}
	quiet := ""
	if p.Quiet {
		quiet = "1"
	}
	env := slices.DeleteFunc(slices.Clone(s.environment(p.Command)), func(v string) bool { return !assignment.MatchString(v) })
	return text + fmt.Sprintf("args=(%s) variables=(%s) dir=%s quiet=%s\n", quoteAll(p.Args), quoteAll(env), quote(p.Dir), quiet)
}

func (s *Sandbox) wait(ctx context.Context, id int) (initproc.Exit, []byte, error) {
	p := s.process(id)
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.processes, id)
	}()
	if !p.Interactive {
		return s.run(ctx, p)
	}
	select {
	case <-p.over:
	case <-s.ended:
		return initproc.Exit{}, nil, s.endErr
	case <-ctx.Done():
		return initproc.Exit{}, nil, context.Cause(ctx)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ended {
		if _, err := s.talk(ctx, p, "wait"); err != nil {
			return initproc.Exit{}, nil, err
		}
	}
	if !p.begun {
		return initproc.Exit{Code: killed}, nil, nil
	}
	out, err := s.loseIfKilled(s.send(ctx, request{id: s.newID(), user: s.userOf(p.Command), script: s.settings(p) + "finish"}))
	if err != nil {
		return initproc.Exit{}, nil, err
	}
	r, err := s.parseReport(out, p.Output)
	return r.Exit, r.output, err
}

// killed is the exit code after SIGKILL.
const killed = 137

// run runs a command to its end, usually in one request.
func (s *Sandbox) run(ctx context.Context, p *process) (initproc.Exit, []byte, error) {
	user := s.userOf(p.Command)
	call := "run plain"
	if p.Shell {
		// A bash that stays writes its exit code to this file, because its input is no socket here.
		p.input = append([]byte("__focus_answer="+stateDir+p.job+".answer; "), p.input...)
		call = "run shell " + s.takeWaiting(user, p.Env)
	}
	out, err := s.send(ctx, request{id: p.job, user: user, script: s.settings(p) + call, limit: p.Time})
	if errors.Is(err, errKilled) {
		// The sandbox answers and was not restarted, so a process in it was the cause, as with `kill -9 -1`. The command
		// counts as killed, and is not run again.
		out, err = s.loseIfKilled(s.send(ctx, request{id: s.newID(), user: user, script: s.settings(p) + "abandon " + p.job}))
	}
	if err != nil {
		return initproc.Exit{}, nil, err
	}
	r, err := s.parseReport(out, p.Output)
	if r.stayed {
		s.mu.Lock()
		s.waiting = &shell{job: r.job, user: user, pid: r.pid, env: p.Env}
		s.mu.Unlock()
	}
	return r.Exit, r.output, err
}

// takeWaiting returns the shell that waits, if it was started in the same way.
func (s *Sandbox) takeWaiting(user string, env []string) (job string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	waiting := s.waiting
	s.waiting = nil
	if waiting == nil || waiting.user != user || !slices.Equal(waiting.env, env) {
		return ""
	}
	return waiting.job
}

// report is what the function of that name in commands.bash prints.
type report struct {
	initproc.Exit
	output []byte
	stayed bool
	pid    int
	job    string
}

// cutLastLine returns the output, and the words of the line that commands.bash has added.
func cutLastLine(out []byte) (output []byte, line string) {
	at := bytes.LastIndexByte(out, '\n')
	return out[:max(0, at)], string(out[at+1:])
}

func (s *Sandbox) parseReport(out []byte, keep int) (r report, err error) {
	var line string
	var used, stayed int
	r.output, line = cutLastLine(out)
	if _, err := fmt.Sscanf(line, "%d %d %d %d %d", &r.Code, &r.Omitted, &used, &stayed, &r.pid); err != nil {
		return report{}, s.lose("the end of a command cannot be read")
	}
	words := strings.Split(line, " ")
	if slices.Contains(words, string(initproc.LimitTime)) {
		r.Limit = initproc.LimitTime
	}
	r.job = words[len(words)-1]
	r.Time = time.Duration(used) * hundredth
	r.stayed = stayed == 1
	if excess := len(r.output) - keep; excess > 0 {
		r.output = slices.Delete(r.output, keep/2, keep/2+excess)
		r.Omitted += int64(excess)
	}
	return r, nil
}

// talk sends the input so far to an interactive command. mode is read, write or wait. The caller holds its lock.
func (s *Sandbox) talk(ctx context.Context, p *process, mode string) ([]byte, error) {
	script := s.settings(p)
	if !p.begun {
		script += "begin\n"
	}
	p.begun = true
	out, err := s.send(ctx, request{id: s.newID(), user: s.userOf(p.Command), script: script + "talk " + mode, limit: p.Time})
	if err == nil {
		var line string
		var ended int
		out, line = cutLastLine(out)
		if _, errScan := fmt.Sscanf(line, "%d %d %d", &ended, &p.used, &p.cpu); errScan != nil {
			err = s.lose("the answer of a command cannot be read")
		}
		p.ended = ended == 1
	}
	if err != nil || p.ended {
		p.ended = true
		p.setOver()
	}
	if errors.Is(err, errKilled) {
		// As in run, the command has caused that. It gives no more output.
		return nil, nil
	}
	return out, err
}

// write keeps input for the next request. No data closes the input.
func (s *Sandbox) write(ctx context.Context, id int, data []byte) error {
	p := s.process(id)
	if p == nil {
		return nil // it has ended, and the next read says so
	}
	if len(data) == 0 {
		p.setOver()
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.input = append(p.input, data...)
	if len(p.input) < maxPuts || p.ended {
		return nil
	}
	_, err := s.talk(ctx, p, "write")
	return err
}

func (s *Sandbox) read(ctx context.Context, id int) ([]byte, error) {
	p := s.process(id)
	if p == nil {
		return nil, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return nil, nil
	}
	return s.talk(ctx, p, "read")
}

// busy reports whether a process of a command lives, apart from a shell that waits.
func (s *Sandbox) busy(ctx context.Context) (bool, error) {
	script := "live"
	s.mu.Lock()
	if s.waiting != nil {
		script += fmt.Sprint(" ", s.waiting.pid)
	}
	s.mu.Unlock()
	out, err := s.asRoot(ctx, script)
	return len(bytes.TrimSpace(out)) > 0, err
}

func (s *Sandbox) killAll(ctx context.Context) error {
	_, err := s.asRoot(ctx, "kill_all")
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.waiting = nil
	all := slices.Collect(maps.Values(s.processes))
	s.mu.Unlock()
	for _, p := range all {
		p.mu.Lock()
		p.ended = true
		p.mu.Unlock()
		p.setOver()
	}
	return nil
}
