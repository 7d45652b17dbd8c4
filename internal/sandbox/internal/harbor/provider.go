package harbor

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"strings"
	"sync"
	"sync/atomic"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/sandbox/internal/images"
)

// Network is what a sandbox may reach. The zero value is all.
type Network struct {
	// Restricted allows only the hosts, of which there may be none.
	Restricted bool
	Hosts      []string
}

// Spec describes a sandbox.
type Spec struct {
	*Definition
	// User and Dir apply to the commands in the sandbox. Default: the user and the folder of the image.
	User, Dir string
	// Memory is in bytes. It and CPUs apply if the definition has none.
	Memory int64
	CPUs   float64
	// Networks has the network at the start, and then the networks of the later phases. Default: none if the
	// environment can do that, and else all.
	Networks []Network
}

// Provider starts sandboxes in one environment of Harbor. It is safe for concurrent use.
type Provider struct {
	bridge  *bridge
	replace map[string]string
	// starts and calls are down apart from each other.
	starts, calls *service
	// good is a sandbox that has started. Before there is one, it has the default image.
	good atomic.Pointer[Spec]
	// alwaysOnline says that the environment cannot close the network.
	alwaysOnline atomic.Bool
	// records has a record for each kind of sandbox.
	records sync.Map
	writing sync.Mutex
}

// Open starts the bridge. replace has the images to take in place of others.
func Open(ctx context.Context, c Config, place Place, replace map[string]string) (*Provider, error) {
	b, err := startBridge(ctx, c, place)
	if err != nil {
		return nil, err
	}
	p := &Provider{bridge: b, replace: replace}
	// A start can build an image, so it is tried less often.
	p.starts = newService("start a sandbox at "+c.Type, 4, p.probe)
	p.calls = newService("call a sandbox at "+c.Type, 8, p.probe)
	return p, nil
}

// Default returns the definition of [DefaultImage].
func (p *Provider) Default() (*Definition, error) {
	return p.Define(Environment{Section: map[string]any{"docker_image": DefaultImage}})
}

// Close ends all sandboxes, also those that are still starting.
func (p *Provider) Close() error {
	err := p.bridge.close()
	if !errors.Is(err, errNoBridge) {
		return err
	}
	// A new bridge ends the sandboxes of the one that was killed.
	next, err := startBridge(context.Background(), p.bridge.Config, p.bridge.Place)
	if err != nil {
		return err
	}
	return next.close()
}

// Start returns a new sandbox. An image that does not build or start is an [images.ErrImage] and a bad task.
func (p *Provider) Start(ctx context.Context, spec Spec) (s *Sandbox, err error) {
	kind, _ := json.Marshal([]any{spec.Key, spec.section(), spec.User, spec.Networks}) // start reports what cannot be written
	stored, _ := p.records.LoadOrStore(string(kind), &record{})
	r := stored.(*record)
	r.mu.Lock()
	refusal := r.refusal
	r.mu.Unlock()
	if refusal != nil {
		return nil, refusal
	}
	err = p.starts.persist(ctx, func() (err error) {
		s, err = p.startOnce(ctx, spec)
		return err
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	f, failed := errors.AsType[*failure](err)
	switch {
	case err == nil:
		r.started = true
		p.good.Store(&spec)
	case failed && r.started:
		// The same sandbox has started before, so the task is not at fault.
		err = fmt.Errorf("%s does not start the sandbox: %v", p.bridge.Type, f)
	case failed:
		r.refusal = blame.BadTask(fmt.Errorf("%w: %s does not start it: %v", images.ErrImage, p.bridge.Type, f))
		err = r.refusal
	}
	return s, err
}

// probe shows whether the provider works.
func (p *Provider) probe(ctx context.Context) error {
	spec := p.good.Load()
	if spec == nil {
		d, err := p.Default()
		if err != nil {
			return err
		}
		spec = &Spec{Definition: d, Networks: []Network{{}}}
	}
	s, err := p.startOnce(ctx, *spec)
	if err == nil {
		s.Close()
	}
	return err
}

// startOnce leaves no sandbox if it fails.
func (p *Provider) startOnce(ctx context.Context, spec Spec) (*Sandbox, error) {
	if spec.Networks != nil {
		return p.startWith(ctx, spec)
	}
	if !p.alwaysOnline.Load() {
		spec.Networks = []Network{{Restricted: true}}
		s, err := p.startWith(ctx, spec)
		if f, ok := errors.AsType[*failure](err); !ok || f.cause != unsupported || !strings.Contains(f.text, "no-network") {
			return s, err
		}
		p.bridge.warn(notice.SandboxOnline, p.bridge.Type+" cannot close the network of a sandbox, so the code of replies can use it. "+
			"Use another provider, or write `warnings: {sandbox-online: ignore}`")
		if err := p.bridge.Warnings.Err(); err != nil {
			return nil, blame.Mark(blame.Job, err)
		}
		p.alwaysOnline.Store(true)
	}
	spec.Networks = []Network{{}}
	return p.startWith(ctx, spec)
}

func (p *Provider) startWith(ctx context.Context, spec Spec) (*Sandbox, error) {
	s := newSandbox(p, "focus-"+strings.ToLower(rand.Text()[:16]), spec)
	err := p.bridge.call(ctx, "start", map[string]any{
		"Name": s.name, "Key": spec.Key, "Folder": spec.folder, "Section": spec.section(),
		"Network": spec.Networks, "Verifier": spec.Verifier, "HasTests": spec.HasTests,
	}, nil)
	if err == nil {
		err = s.setUp(ctx)
	}
	if err != nil {
		s.stop(ctx)
		return nil, err
	}
	return s, nil
}

// section returns the section environment, with the limits of the job where the task has none.
func (s Spec) section() map[string]any {
	section := maps.Clone(s.Section)
	if section["memory_mb"] == nil && section["memory"] == nil && s.Memory > 0 {
		section["memory_mb"] = s.Memory >> 20
	}
	if section["cpus"] == nil && s.CPUs > 0 {
		section["cpus"] = math.Ceil(s.CPUs) // most providers refuse a fraction
	}
	return section
}
