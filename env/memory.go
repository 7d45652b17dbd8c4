package env

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"unicode/utf8"

	"focus/internal/text/shorten"
	"focus/rollout"
)

// maxName is the most bytes that a name in a workspace may have.
const maxName = 255

// MemoryConfig sets the limit of workspaces in memory.
type MemoryConfig struct {
	// MaxBytes is the most bytes that one workspace may have, names included.
	// Default (0) 1 MiB; thousands of workspaces are in memory at the same time.
	MaxBytes int `yaml:"max_bytes"`
}

// Validate reports a negative limit.
func (c MemoryConfig) Validate() error {
	if c.MaxBytes < 0 {
		return fmt.Errorf("max_bytes: %d is negative", c.MaxBytes)
	}
	return nil
}

// MemoryWorkspaces gives every rollout its own [Memory].
func MemoryWorkspaces(c MemoryConfig) (Workspaces, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	return memories{orDefault(c.MaxBytes, 1<<20)}, nil
}

type memories struct{ maxBytes int }

func (m memories) Open(context.Context, rollout.Task) (rollout.Workspace, error) {
	return &Memory{maxBytes: m.maxBytes, items: map[string][]byte{}}, nil
}

// Memory is a key-value workspace.
type Memory struct {
	maxBytes int

	mu sync.Mutex
	// Values in items are replaced and never changed, so forks can share them.
	items  map[string][]byte
	used   int
	closed bool
}

// errClosed means that the caller used a workspace after Close.
var errClosed = errors.New("the workspace is closed")

// Read returns a copy of the value of a key.
func (m *Memory) Read(name string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, errClosed
	}
	v, ok := m.items[name]
	if !ok {
		return nil, &Refusal{causeNotFound, fmt.Sprintf("nothing under %q", shorten.Prefix(name, 64))}
	}
	return slices.Clone(v), nil
}

// Write sets the value of a key.
func (m *Memory) Write(name string, content []byte) error {
	if name == "" || len(name) > maxName || !utf8.ValidString(name) {
		return &Refusal{causeBadName, fmt.Sprintf("a name has 1 to %d bytes of valid UTF-8", maxName)}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return errClosed
	}
	used := m.used + len(name) + len(content)
	if old, ok := m.items[name]; ok {
		used -= len(name) + len(old)
	}
	if used > m.maxBytes {
		return &Refusal{causeFull, fmt.Sprintf("full: %d bytes is the limit", m.maxBytes)}
	}
	m.items[name], m.used = append([]byte{}, content...), used
	return nil
}

// Remove deletes a key. A missing key is not an error.
func (m *Memory) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return errClosed
	}
	if old, ok := m.items[name]; ok {
		m.used -= len(name) + len(old)
		delete(m.items, name)
	}
	return nil
}

// List returns the sorted keys.
func (m *Memory) List() ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, errClosed
	}
	return slices.Sorted(maps.Keys(m.items)), nil
}

// Fork copies the keys and shares the values.
func (m *Memory) Fork() (rollout.Workspace, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, errClosed
	}
	return &Memory{maxBytes: m.maxBytes, items: maps.Clone(m.items), used: m.used}, nil
}

// Close ends the use of the workspace. A second Close does nothing.
func (m *Memory) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed, m.items = true, nil
	return nil
}
