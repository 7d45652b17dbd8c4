package codetests

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"focus/env/reward"
	"focus/internal/sandbox"
	"focus/rollout"
)

func sampleOf(row, reply string) reward.Sample {
	return reward.Sample{
		Task:       rollout.Task{Origin: "rows:1", Row: []byte(row)},
		Completion: []rollout.Message{{Role: rollout.RoleAssistant, Content: reply}},
	}
}

// The rows for a fakeHost have n tests. The input of each case is its index, and the right answer is "right".

func programRow(n int) string {
	return `{"tests": ` + listOf(n, `{"input": "%d", "output": "right"}`) + `}`
}
func assertsRow(n int) string { return `{"test_list": ` + listOf(n, `"assert f(%d) == 'right'"`) + `}` }
func functionRow(n int) string {
	return `{"tests": ` + listOf(n, `{"fn_name": "f", "input": [%d], "output": "right"}`) + `}`
}

func listOf(n int, format string) string {
	var entries []string
	for i := range n {
		entries = append(entries, fmt.Sprintf(format, i))
	}
	return "[" + strings.Join(entries, ", ") + "]"
}

// errHost is an error that no code in a sandbox can cause.
var errHost = errors.New("the host has lost the sandbox")

// ending is how a process ends.
type ending struct {
	code  int
	limit sandbox.Limit
	// readErr is for those who read its output, and waitErr for those who wait for it.
	readErr, waitErr error
}

func (e ending) result() (r sandbox.Result) {
	r.Code = e.code
	r.Limit = e.limit
	return r
}

// step says what happens in one test.
type step struct {
	// answer is the output of the program, or the result of the function.
	answer string
	// replyEnd ends the reply. A function then gives no answer.
	replyEnd *ending
	// checkerEnd ends the checker after it has got the answer. checkerLine replaces its verdict.
	checkerEnd  *ending
	checkerLine string
}

// fakeHost opens sandboxes in which nothing runs. Its processes follow the steps.
type fakeHost struct {
	steps []step
	// errs has the errors of calls, by their names: "open 2" is the second that opens a sandbox.
	errs map[string]error
	// noPython has the scripts that exit before their first line.
	noPython []string
	// These change what together.py does before it loads the reply, and after the last test.
	firstLine, endVerdict string
	endBeforeReply        *ending

	calls     map[string]int
	openBoxes int
	testsRun  int
	requests  []request
	commands  map[string]sandbox.Cmd
	files     map[string]string
}

func (h *fakeHost) scorer(c Config) *scorer {
	h.calls = map[string]int{}
	h.commands = map[string]sandbox.Cmd{}
	h.files = map[string]string{}
	c.Timeout = time.Second
	return &scorer{Config: c, python: interpreter{Program: "python3"}, openBox: h.open, slots: semaphore.NewWeighted(1)}
}

// call counts a call, and returns its error.
func (h *fakeHost) call(name string) error {
	h.calls[name]++
	return h.errs[fmt.Sprint(name, " ", h.calls[name])]
}

func (h *fakeHost) open(context.Context) (box, error) {
	if err := h.call("open"); err != nil {
		return nil, err
	}
	h.openBoxes++
	return &fakeBox{host: h}, nil
}

// scriptOf returns the name of the script that a command runs, and notes the command.
func (h *fakeHost) scriptOf(c sandbox.Cmd) string {
	names := map[string]string{prelude: "prelude", programScript: "program", replyScript: "reply", checkerScript: "checker", togetherScript: "together"}
	name := names[c.Args[len(c.Args)-1]]
	h.commands[name] = c
	return name
}

// stepOf returns the step for the input of a test.
func (h *fakeHost) stepOf(input string) step {
	i, err := strconv.Atoi(input)
	if err != nil {
		panic(err)
	}
	return h.steps[i]
}

// reply stands for reply.py.
func (h *fakeHost) reply(question string) (string, *ending) {
	s := h.stepOf(question)
	return s.answer, s.replyEnd
}

// newChecker returns what stands for checker.py. It asks the reply one question in each test.
func (h *fakeHost) newChecker() func(line string) (string, *ending) {
	var current *step
	return func(line string) (string, *ending) {
		if current == nil {
			var r request
			if err := json.Unmarshal([]byte(line), &r); err != nil {
				panic(err)
			}
			h.requests = append(h.requests, r)
			h.testsRun++
			input := "0"
			if r.Case != nil {
				input = strings.Trim(r.Case.Input, "[]")
			}
			current = new(h.stepOf(input))
			if !r.DryRun {
				return "?" + input, nil
			}
			line = "right"
		}
		s := *current
		current = nil
		verdicts := map[string]string{"right": `={}`, "": `={"Failed": "error"}`}
		return cmp.Or(s.checkerLine, verdicts[line], `={"Failed": "wrong"}`), s.checkerEnd
	}
}

// newTogether returns what stands for together.py.
func (h *fakeHost) newTogether() func(line string) (string, *ending) {
	var r request
	next := -2
	return func(line string) (string, *ending) {
		say := func(text string) (string, *ending) { return r.Secret + " " + text, nil }
		next++
		switch i := r.Start + next - 1; {
		case line != "":
			if err := json.Unmarshal([]byte(line), &r); err != nil {
				panic(err)
			}
			h.requests = append(h.requests, r)
			return r.Secret + " " + cmp.Or(h.firstLine, "begin "), h.endBeforeReply
		case next == 0:
			return say(fmt.Sprint("count ", len(r.Asserts)))
		case i == len(r.Asserts):
			return say("end " + h.endVerdict)
		default:
			h.testsRun++
			s := h.steps[i]
			verdicts := map[string]string{"right": r.Secret + " test ", "forged": "guess test "}
			return cmp.Or(verdicts[s.answer], r.Secret+" test wrong"), s.replyEnd
		}
	}
}

type fakeBox struct {
	host      *fakeHost
	processes []*fakeProcess
	closed    bool
}

func (b *fakeBox) Put(_ context.Context, name string, _ fs.FileMode, content []byte) error {
	b.host.files[name] = string(content)
	return b.host.call("put " + name)
}

func (b *fakeBox) Get(context.Context, string, int64) ([]byte, error) { return nil, fs.ErrNotExist }

func (b *fakeBox) Run(_ context.Context, c sandbox.Cmd) (sandbox.Result, error) {
	h := b.host
	name := h.scriptOf(c)
	if err := h.call("run " + name); err != nil {
		return sandbox.Result{}, err
	}
	if slices.Contains(h.noPython, name) {
		return ending{code: 1}.result(), nil
	}
	if name == "prelude" {
		return sandbox.Result{}, nil
	}
	h.testsRun++
	s := h.stepOf(h.files["/app/input"])
	end := cmp.Or(s.replyEnd, &ending{})
	r := end.result()
	r.Output = []byte(s.answer)
	r.Omitted = int64(max(0, len(s.answer)-c.Output))
	return r, end.waitErr
}

func (b *fakeBox) Start(_ context.Context, c sandbox.Cmd) (process, error) {
	h := b.host
	name := h.scriptOf(c)
	if err := h.call("start " + name); err != nil {
		return nil, err
	}
	p := &fakeProcess{respond: h.reply, ended: make(chan struct{})}
	if name == "checker" {
		p.respond = h.newChecker()
	}
	if name == "together" {
		p.respond = h.newTogether()
	}
	if slices.Contains(h.noPython, name) {
		p.end(ending{code: 1})
	} else {
		p.output.WriteString("ready\n")
	}
	b.processes = append(b.processes, p)
	return p, nil
}

func (b *fakeBox) KillAll(context.Context) error {
	err := b.host.call("kill")
	if err == nil || errors.Is(err, sandbox.ErrEnded) {
		b.endProcesses()
	}
	return err
}

func (b *fakeBox) CheckHost() error { return b.host.call("check host") }

func (b *fakeBox) Refusal(context.Context) string { return "" }

func (b *fakeBox) Close() {
	if !b.closed {
		b.closed = true
		b.host.openBoxes--
	}
	b.endProcesses()
}

func (b *fakeBox) endProcesses() {
	for _, p := range b.processes {
		p.end(ending{code: 137})
	}
}

// fakeProcess answers each line at once, or ends.
type fakeProcess struct {
	respond func(line string) (answer string, end *ending)
	output  bytes.Buffer
	once    sync.Once
	ending  ending
	ended   chan struct{}
}

func (p *fakeProcess) end(e ending) {
	p.once.Do(func() {
		p.ending = e
		close(p.ended)
	})
}

func (p *fakeProcess) Write(data []byte) (int, error) {
	select {
	case <-p.ended:
		return 0, sandbox.ErrRefused
	default:
	}
	line, isWhole := strings.CutSuffix(string(data), "\n")
	if !isWhole {
		panic("a script would wait for the end of the line")
	}
	answer, end := p.respond(line)
	if end != nil {
		p.end(*end)
	} else {
		p.output.WriteString(answer + "\n")
	}
	return len(data), nil
}

func (p *fakeProcess) Read(into []byte) (int, error) {
	if p.output.Len() > 0 {
		return p.output.Read(into)
	}
	<-p.ended
	return 0, cmp.Or(p.ending.readErr, io.EOF)
}

func (p *fakeProcess) Wait() (sandbox.Result, error) {
	<-p.ended
	return p.ending.result(), p.ending.waitErr
}
