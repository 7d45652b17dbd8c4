// Package served gives sandboxes to the Python module focus_sandbox. Python starts focus with one argument,
// and sends the frames of package wire. Like package initproc, this one takes over any program that links it.
package served

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/sandbox"
	"focus/internal/sandbox/internal/wire"
)

const (
	// argument makes a program the server. _server.py has the same word.
	argument = "sandbox-for-python"
	// variable holds the [sandbox.Config] as JSON.
	variable = "FOCUS_SANDBOX"
)

// The kinds of errors that _server.py decides by. An error without a kind is the infrastructure's.
const (
	// kindJob stops the job.
	kindJob = "job"
	// kindModel becomes SandboxError, which can lead to a low reward.
	kindModel = "model"
	// kindShort lets the job try the call again with fewer at once.
	kindShort = "short"
)

// Elsewhere is the variable that tells focus_sandbox that workers make the sandboxes.
const Elsewhere = variable + "_ELSEWHERE=1"

// unavailable begins the error of a machine that can make no sandbox.
const unavailable = "focus_sandbox does not work on this machine: "

// Unavailable reports whether Python code has failed because its machine can make no sandbox. Only the text of
// the error comes back through Python.
func Unavailable(err error) bool { return err != nil && strings.Contains(err.Error(), unavailable) }

// Environ returns the variables that lead focus_sandbox to this program and to these settings.
func Environ(c sandbox.Config) []string {
	program, _ := os.Executable() // without it, Python says that it cannot start focus
	c.Notice = nil
	if c.Harbor != nil {
		c.Harbor = &sandbox.HarborConfig{} // its options can be keys
	}
	text, _ := json.Marshal(c) // it is plain data
	return []string{variable + "_PROGRAM=" + program, variable + "=" + string(text)}
}

func init() {
	if len(os.Args) != 2 || os.Args[1] != argument {
		return
	}
	s := &server{}
	wire.Serve(map[string]wire.Handler{
		"open":  wire.Handle(s.open),
		"run":   s.withBox(run),
		"write": s.withBox(write),
		"read":  s.withBox(read),
		"fork":  s.withBox(s.fork),
		"close": s.withBox(s.close),
	})
	s.making.Lock()
	if s.made != nil {
		_ = s.made.Close() // the next start removes what stays
	}
	os.Exit(0)
}

func newHost() (*sandbox.Host, error) {
	var c sandbox.Config
	if text := os.Getenv(variable); text != "" {
		if err := json.Unmarshal([]byte(text), &c); err != nil {
			return nil, err
		}
	}
	if c.Harbor != nil {
		return nil, errors.New("focus_sandbox does not work with sandbox.harbor: remove that key, or use `reward: tests` or `env: terminal`")
	}
	h, err := sandbox.New(context.Background(), c)
	if err != nil {
		return nil, cmp.Or(c.AsShortage(err), err)
	}
	return h, nil
}

// host makes the host at its first call. Only after a shortage does the next call try again.
func (s *server) host() (*sandbox.Host, error) {
	s.making.Lock()
	defer s.making.Unlock()
	if s.made == nil && (s.refusal == nil || blame.IsShortage(s.refusal)) {
		s.made, s.refusal = newHost()
	}
	return s.made, s.refusal
}

// server holds the sandboxes of one Python process. Its calls end with this process.
type server struct {
	// making guards the host, or the reason why there is none.
	making  sync.Mutex
	made    *sandbox.Host
	refusal error

	lastID atomic.Int64
	boxes  sync.Map
}

type box struct {
	*sandbox.Box
	spec sandbox.Spec
}

// request has the fields of all calls.
type request struct {
	Box                          int64
	Image, Python, Command, Path string
	Seconds                      float64
}

// withBlame tells Python who has caused an error.
func withBlame(err error) error {
	switch {
	case blame.IsShortage(err):
		return &wire.Error{Kind: kindShort, Text: err.Error()}
	case errors.Is(err, sandbox.ErrImage):
		// A wrong name of an image is wrong in the next rollout too.
		return &wire.Error{Kind: kindJob, Text: err.Error()}
	case errors.Is(err, sandbox.ErrNotExist):
		// It is also an ErrRefused, but keeps its own kind, so that Python raises FileNotFoundError.
		return err
	case errors.Is(err, sandbox.ErrEnded), errors.Is(err, sandbox.ErrRefused):
		// What ran in the sandbox can cause these, as by writing too much or by removing bash.
		return &wire.Error{Kind: kindModel, Text: err.Error()}
	}
	return err
}

// withBox makes a handler of a function that works on the sandbox that the request names.
func (s *server) withBox(f func(box, request, []byte) (any, []byte, error)) wire.Handler {
	return wire.Handle(func(r request, data []byte) (any, []byte, error) {
		b, ok := s.boxes.Load(r.Box)
		if !ok {
			return nil, nil, errors.New("the sandbox is closed")
		}
		result, out, err := f(b.(box), r, data)
		return result, out, withBlame(err)
	})
}

func (s *server) open(r request, _ []byte) (any, []byte, error) {
	h, err := s.host()
	if blame.IsShortage(err) {
		return nil, nil, withBlame(err)
	}
	if err != nil {
		// This machine can make no sandbox, so no rollout could be scored.
		return nil, nil, &wire.Error{Kind: kindJob, Text: unavailable + err.Error()}
	}
	var image sandbox.Image
	if r.Image == "" {
		image, err = h.System(context.Background(), r.Python)
	} else {
		image, err = h.Pull(context.Background(), r.Image)
	}
	if err != nil {
		return nil, nil, withBlame(err)
	}
	return s.add(h, sandbox.Spec{Image: image})
}

func (s *server) add(h *sandbox.Host, spec sandbox.Spec) (any, []byte, error) {
	b, err := h.Open(context.Background(), spec)
	if blame.IsShortage(err) {
		return nil, nil, withBlame(err)
	}
	if err != nil {
		return nil, nil, err
	}
	id := s.lastID.Add(1)
	s.boxes.Store(id, box{b, spec})
	return id, nil, nil
}

func (s *server) fork(b box, _ request, _ []byte) (any, []byte, error) {
	h, _ := s.host() // it has opened b
	if !h.Forks() {
		return nil, nil, &wire.Error{Kind: kindModel, Text: "a sandbox of sandbox.command cannot be copied"}
	}
	saved, err := b.Snapshot(context.Background())
	if err != nil {
		return nil, nil, err
	}
	b.spec.From = saved.Name
	if saved.Name == "" {
		return nil, nil, &wire.Error{Kind: kindModel, Text: "a sandbox with live processes cannot be copied"}
	}
	defer func() { _ = h.Release(saved.Name) }() // or with the host
	return s.add(h, b.spec)
}

func (s *server) close(b box, r request, _ []byte) (any, []byte, error) {
	s.boxes.Delete(r.Box)
	b.Close()
	return nil, nil, nil
}

func run(b box, r request, input []byte) (any, []byte, error) {
	result, err := b.Run(context.Background(), sandbox.Cmd{
		Args: []string{"bash", "-c", r.Command}, Input: input, Time: time.Duration(min(r.Seconds, 1e6) * float64(time.Second)), Output: 1 << 20,
	})
	if err == nil {
		// This shows that no process has stayed, so that a later shortage leaves the sandbox alone.
		_, err = b.Live(context.Background())
	}
	return result.Exit, result.Output, err
}

func write(b box, r request, content []byte) (any, []byte, error) {
	return nil, nil, b.Put(context.Background(), r.Path, 0o644, content)
}

func read(b box, r request, _ []byte) (any, []byte, error) {
	content, err := b.Get(context.Background(), r.Path, wire.MaxData/2)
	return nil, content, err
}
