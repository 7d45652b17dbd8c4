package harbor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"focus/internal/sandbox/internal/initproc"
	"focus/internal/sandbox/internal/wire"
)

// ErrLost says that a sandbox does not answer, although its provider works.
var ErrLost = errors.New("the rented sandbox is lost")

// OpRemoveEach is the call that removes a list of paths.
const OpRemoveEach = "remove-each"

// Sandbox is an environment of Harbor that has started. It is safe for concurrent use.
type Sandbox struct {
	provider *Provider
	name     string
	spec     Spec
	// mark is the limit on file locks that the processes of commands have.
	mark int
	// These are known after the set-up. began is a time of the sandbox's own clock, in seconds.
	defaults initproc.Defaults
	isRoot   bool
	began    int64

	// ended is closed when no call can succeed any more, for the reason in endErr.
	ended    chan struct{}
	endOnce  sync.Once
	endErr   error
	stopOnce sync.Once

	mu      sync.Mutex
	lastID  int
	hasSent bool
	network Network
	// answered has the requests whose answers can be removed.
	answered  []string
	puts      puts
	processes map[int]*process
	// waiting is the shell that waits for the next command, or nil.
	waiting *shell
}

func newSandbox(p *Provider, name string, spec Spec) *Sandbox {
	return &Sandbox{
		provider: p, name: name, spec: spec, mark: 1e8 + rand.N(int(9e8)), network: spec.Networks[0],
		ended: make(chan struct{}), processes: map[int]*process{},
	}
}

// Call answers a call of package initproc. It returns the errors that a [wire.Client] would, or [ErrLost], or an error
// of the provider.
func (s *Sandbox) Call(ctx context.Context, op string, request any, data []byte, result any) ([]byte, error) {
	if err := s.endedErr(); err != nil {
		return nil, err
	}
	value, out, err := s.answer(ctx, op, request, data)
	if err != nil || result == nil {
		return out, err
	}
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return out, json.Unmarshal(text, result)
}

func (s *Sandbox) answer(ctx context.Context, op string, request any, data []byte) (value any, out []byte, err error) {
	switch op {
	case initproc.OpSetUp:
		value = s.defaults
	case initproc.OpStart:
		value = s.start(request.(initproc.Command), data)
	case initproc.OpWrite:
		err = s.write(ctx, request.(int), data)
	case initproc.OpRead:
		out, err = s.read(ctx, request.(int))
	case initproc.OpWait:
		value, out, err = s.wait(ctx, request.(int))
	case initproc.OpBusy:
		value, err = s.busy(ctx)
	case initproc.OpKill:
		err = s.killAll(ctx)
	case initproc.OpPut:
		err = s.put(ctx, request.(initproc.File), data)
	case initproc.OpGet:
		out, err = s.get(ctx, request.(initproc.File))
	case initproc.OpRemove:
		err = s.remove(ctx, request.(string))
	case OpRemoveEach:
		err = s.remove(ctx, request.([]string)...)
	case initproc.OpMove:
		err = s.move(ctx, request.(initproc.Move))
	case initproc.OpList:
		value, err = s.list(ctx, request.(initproc.Listing))
	default:
		err = fmt.Errorf("a sandbox of sandbox.harbor does not know the call %q", op)
	}
	return value, out, err
}

// SetNetwork changes the network to one of [Spec].Networks.
func (s *Sandbox) SetNetwork(ctx context.Context, n Network) error {
	s.mu.Lock()
	same := n.Restricted == s.network.Restricted && slices.Equal(n.Hosts, s.network.Hosts)
	s.mu.Unlock()
	if same {
		return nil
	}
	if err := s.ask(ctx, "network", map[string]any{"Policy": n}); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.network = n
	return nil
}

// ask makes a call of the bridge that can be repeated.
func (s *Sandbox) ask(ctx context.Context, op string, request map[string]any) error {
	request["Name"] = s.name
	return s.persist(ctx, func() error { return s.provider.bridge.call(ctx, op, request, nil) })
}

// persist waits through outages. After any error the state of the sandbox is unknown, so all later calls fail too.
func (s *Sandbox) persist(ctx context.Context, try func() error) error {
	err := s.provider.calls.persist(ctx, func() error {
		if err := s.endedErr(); err != nil {
			return err
		}
		return try()
	})
	if f, ok := errors.AsType[*failure](err); ok {
		return s.lose(f.text)
	}
	if err != nil {
		return s.end(err)
	}
	return nil
}

func (s *Sandbox) lose(why string) error {
	return s.end(fmt.Errorf("%w: %s at %s: %s", ErrLost, s.name, s.provider.bridge.Type, why))
}

// end returns the first reason.
func (s *Sandbox) end(reason error) error {
	s.endOnce.Do(func() {
		s.endErr = reason
		close(s.ended)
	})
	return s.endErr
}

func (s *Sandbox) endedErr() error {
	select {
	case <-s.ended:
		return s.endErr
	default:
		return nil
	}
}

// Close ends the sandbox. If the provider fails to, the bridge goes on trying.
func (s *Sandbox) Close() { s.stop(context.Background()) }

// stop waits for the end only as long as ctx lasts.
func (s *Sandbox) stop(ctx context.Context) {
	_ = s.end(wire.ErrClosed) // an earlier reason stays
	s.stopOnce.Do(func() {
		_ = s.provider.bridge.call(ctx, "stop", map[string]any{"Name": s.name}, nil) // the bridge reports at its end what is left
	})
}

// userOf returns the user of a command for exec. Root has one name, so that its commands can share a request with puts.
func (s *Sandbox) userOf(c initproc.Command) string {
	user := cmp.Or(c.User, s.spec.User)
	if user == "0" || user == s.spec.User && s.isRoot {
		return root
	}
	if user == initproc.ImageUser {
		return ""
	}
	return user
}

const root = "root"

// environment returns the variables of a command. Those that describe the sandbox's own user do not fit another.
func (s *Sandbox) environment(c initproc.Command) []string {
	if s.userOf(c) == s.userOf(initproc.Command{}) {
		return c.Env
	}
	return slices.DeleteFunc(slices.Clone(c.Env), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return (name == "HOME" || name == "USER" || name == "LOGNAME") && slices.Contains(s.defaults.Env, variable)
	})
}
