// Package backendtest lets a test give a policy single methods of [policy.Backend].
package backendtest

import (
	"context"
	"time"

	"focus/policy"
	"focus/rollout"
)

// Funcs are the methods that a test may replace. They begin as those of the policy.
type Funcs struct {
	GuardUpdates  func(check func() error)
	Train         func(ctx context.Context, v rollout.PolicyVersion) error
	Inherit       func(l policy.Lineage)
	LoadWeights   func(ctx context.Context, folder string, v rollout.PolicyVersion) error
	Pause         func(ctx context.Context) (func(), error)
	SetAdapter    func(name string) error
	CheckUpdate   func() error
	UpdateMetrics func() map[string]float64
	Restarted     func(ctx context.Context) []string
	Reload        func(ctx context.Context, folder string, unchanged func() error) error
	Lineage       func() policy.Lineage
	Share         func(part float64, byURL map[string]float64)
	// Servers is nil at first. If a test sets it, the backend manages the servers that it returns.
	Servers func() []policy.Server
	// SetVersion is nil at first. If a test sets it, the method calls it and returns nil.
	SetVersion func(rollout.PolicyVersion)
	// PausedTime is the clock that the method returns.
	PausedTime func() time.Duration
}

// Override wraps the backend of can, and returns the functions that the wrapper calls.
func Override(can *policy.Abilities) *Funcs {
	b := can.Control()
	f := &Funcs{
		GuardUpdates:  b.GuardUpdates,
		Train:         b.Train,
		Inherit:       b.Inherit,
		LoadWeights:   b.LoadWeights,
		Pause:         b.Pause,
		SetAdapter:    b.SetAdapter,
		CheckUpdate:   b.CheckUpdate,
		UpdateMetrics: b.UpdateMetrics,
		Restarted:     b.Restarted,
		Reload:        b.Reload,
		Lineage:       b.Lineage,
		Share:         b.Share,
		PausedTime:    b.PausedTime(),
	}
	can.Backend = wrapper{b, f}
	return f
}

type wrapper struct {
	policy.Backend
	f *Funcs
}

func (w wrapper) GuardUpdates(check func() error) { w.f.GuardUpdates(check) }

func (w wrapper) Train(ctx context.Context, v rollout.PolicyVersion) error { return w.f.Train(ctx, v) }

func (w wrapper) Inherit(l policy.Lineage) { w.f.Inherit(l) }

func (w wrapper) LoadWeights(ctx context.Context, folder string, v rollout.PolicyVersion) error {
	return w.f.LoadWeights(ctx, folder, v)
}

func (w wrapper) Pause(ctx context.Context) (func(), error) { return w.f.Pause(ctx) }

func (w wrapper) SetAdapter(name string) error { return w.f.SetAdapter(name) }

func (w wrapper) CheckUpdate() error { return w.f.CheckUpdate() }

func (w wrapper) UpdateMetrics() map[string]float64 { return w.f.UpdateMetrics() }

func (w wrapper) Restarted(ctx context.Context) []string { return w.f.Restarted(ctx) }

func (w wrapper) Reload(ctx context.Context, folder string, unchanged func() error) error {
	return w.f.Reload(ctx, folder, unchanged)
}

func (w wrapper) Servers() (servers []policy.Server, managed bool) {
	if w.f.Servers == nil {
		return w.Backend.Servers()
	}
	return w.f.Servers(), true
}

func (w wrapper) Lineage() policy.Lineage { return w.f.Lineage() }

func (w wrapper) Share(part float64, byURL map[string]float64) { w.f.Share(part, byURL) }

func (w wrapper) PausedTime() func() time.Duration { return w.f.PausedTime }

func (w wrapper) SetVersion(v rollout.PolicyVersion) error {
	if w.f.SetVersion == nil {
		return w.Backend.SetVersion(v)
	}
	w.f.SetVersion(v)
	return nil
}
