package python

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"time"

	"focus/env/internal/timelimit"
	"focus/rollout"
)

// Method is a user's context manager, search, estimator or value function in the workers. This package only carries
// its frames, whose contents are private to the program.
type Method struct {
	code  *code
	fn    string
	limit time.Duration
	// hasOwnLimit says that the method's section of the job has a key `limit`, which applies in place of python.limit.
	hasOwnLimit bool
}

// MethodConfig names a [Method].
type MethodConfig struct {
	// Section is the method's section of the job, such as "context". Path, Name and Args are that section's keys.
	Section, Path, Name string
	Args                map[string]any
	// Modules has the text of each module that the user's file can import without installing it, by name.
	Modules map[string]string
	// Apart gives the method Workers of its own, with their own Limit. With 0 Workers it runs in the host's workers.
	Apart Config
	// WrittenLimit is the time limit that the job sets for the method, or 0. A Python object gets no default limit.
	WrittenLimit time.Duration
}

// loadedMethod is the answer to the `load` of a method.
type loadedMethod struct {
	Async bool
	About json.RawMessage
}

// Method loads a method in all workers, and returns their description of it as JSON.
func (h *Host) Method(ctx context.Context, c MethodConfig) (*Method, json.RawMessage, error) {
	if c.Apart.Workers > 0 && !isObject(c.Path) {
		return h.methodApart(ctx, c)
	}
	m := &Method{code: h.code(c.Section, c.Path, 0, Outages{}), fn: h.name(c.Section)}
	m.code.hasNoThreads = true
	m.limit = m.code.host.cfg.Limit
	if c.Apart.Workers > 0 { // an object stays in the user's process, but has the limit of its section
		m.limit = cmp.Or(c.WrittenLimit, noLimit)
		m.hasOwnLimit = true
	}
	var loaded loadedMethod
	err := m.code.load(ctx, frame{Fn: m.fn, Kind: "method", Convention: c.Section, Name: c.Name, Args: c.Args, Modules: c.Modules}, &loaded)
	m.code.async = loaded.Async
	if err == nil {
		m.code.warnOfUnusedLimit()
	}
	return m, loaded.About, err
}

// methodApart loads a method in new workers that run nothing else. They share the list of files and the log of h, and
// they end when h is closed.
func (h *Host) methodApart(ctx context.Context, c MethodConfig) (*Method, json.RawMessage, error) {
	c.Apart.Interpreter = h.cfg.Interpreter
	own := New(c.Apart)
	own.Modules = h.job.Modules
	own.Notice = h.Notice
	own.Warnings = h.Warnings
	own.Environ = h.Environ
	own.Outages = h.Outages
	own.owner = h.owner
	own.LogTo(&h.printed)
	c.Apart = Config{}
	m, about, err := own.Method(ctx, c)
	m.hasOwnLimit = true
	h.mu.Lock()
	defer h.mu.Unlock()
	h.apart = append(h.apart, own)
	maps.Copy(h.files, own.Files())
	h.paths = append(h.paths, own.Paths()...)
	return m, about, err
}

// apartHosts returns the further hosts that h has made, for methods with their own workers and for Python objects.
func (h *Host) apartHosts() []*Host {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.apart
}

// MethodCall is a frame about a [Method]; see wire.md.
type MethodCall struct {
	Op, Session string
	// Task chooses the worker. With nil, any worker answers.
	Task  *rollout.Task
	Seed  int64
	Input json.RawMessage
	// Origin is the Origin of the task whose row is in Input. Default: Task.Origin.
	Origin string
}

// Call sends a frame, and decodes its answer into out.
func (m *Method) Call(ctx context.Context, mc MethodCall, out any) error {
	c, err := m.call(mc)
	if err != nil {
		return err
	}
	err = m.code.do(ctx, c, timelimit.Call{Tool: mc.Op, Input: mc.Input}, out)
	if e, ok := errors.AsType[*Error](err); ok && m.hasOwnLimit {
		rename := strings.NewReplacer("python.limit", m.code.part+".limit")
		e.text, e.trace = rename.Replace(e.text), rename.Replace(e.trace)
	}
	return err
}

// Post sends a frame that releases something, such as `drop`, and does not wait for the answer. Errors are ignored,
// because a worker that has ended has released everything.
func (m *Method) Post(mc MethodCall) {
	if c, err := m.call(mc); err == nil {
		m.code.host.post(c, func(error) {})
	}
}

func (m *Method) call(mc MethodCall) (*call, error) {
	h := m.code.host
	if mc.Origin == "" && mc.Task != nil {
		mc.Origin = mc.Task.Origin
	}
	f := frame{Op: mc.Op, Fn: m.fn, Session: mc.Session, Seed: mc.Seed, Input: mc.Input, Origin: h.origin(mc.Origin)}
	c, err := m.code.call(f, m.limit, m.code.path)
	if err == nil && mc.Task != nil {
		c.home = h.homeOf(*mc.Task)
	}
	return c, err
}
