package python

import (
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
	// hasOwnLimit says that its section has the key limit.
	hasOwnLimit bool
}

// MethodConfig names a [Method].
type MethodConfig struct {
	// Section is that of the job, such as "context". The others are its keys.
	Section, Path, Name string
	Args                map[string]any
	// Modules has the text of each module that the user's file can import without installing it, by name.
	Modules map[string]string
	// Apart gives the method so many Workers of its own, with their own Limit. With none it uses those of the host.
	Apart Config
	// WrittenLimit is the Limit of Apart without a default. An object has no other.
	WrittenLimit time.Duration
}

// loadedMethod is the answer to the `load` of a method.
type loadedMethod struct {
	Async bool
	About json.RawMessage
}

// Method loads a method in all workers, and returns what they say about it.
func (h *Host) Method(ctx context.Context, c MethodConfig) (*Method, json.RawMessage, error) {
	if c.Apart.Workers > 0 && !isObject(c.Path) {
		return h.methodApart(ctx, c)
	}
	m := &Method{code: h.code(c.Section, c.Path, 0, Outages{}), fn: h.name(c.Section)}
	m.code.hasNoThreads = true
	m.limit = m.code.host.cfg.Limit
	if c.Apart.Workers > 0 { // an object stays in the caller, but has the limit of its section
		m.limit = h.objectLimit(c.WrittenLimit)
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

// methodApart loads a method in new workers. Their files and output count as those of h, and they end with it.
func (h *Host) methodApart(ctx context.Context, c MethodConfig) (*Method, json.RawMessage, error) {
	c.Apart.Interpreter = h.cfg.Interpreter
	own := New(c.Apart)
	own.Modules = h.job.Modules
	own.Legacy = h.job.Legacy
	own.Notice = h.Notice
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

// apartHosts returns those of [Host.methodApart].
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
	// Origin is that of the task whose row is in Input. Default: that of Task.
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

// Post sends a frame that releases something, and does not wait. A worker that has ended has released it too.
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
