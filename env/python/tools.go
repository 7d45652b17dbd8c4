package python

import (
	"crypto/sha256"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"weak"

	"focus/env"
	"focus/rollout"
)

// toolList has the tools of sessions. It never changes.
type toolList struct {
	// shown are the tools that the model is told about, and run are those that take its calls. They differ only if
	// the class relays its calls.
	shown []rollout.ToolSchema
	run   []env.Tool[*session]
}

// newToolList returns a list in which the tools with the names unchecked check their arguments themselves.
func (w *World) newToolList(schemas []rollout.ToolSchema, unchecked []string) *toolList {
	list := &toolList{shown: schemas}
	for _, schema := range schemas {
		t := w.tool(schema)
		// A package such as tau-bench runs a call that breaks its schema, and scores what that call has changed.
		t.Unchecked = slices.Contains(unchecked, schema.Name)
		list.run = append(list.run, t)
	}
	return list
}

// toolsOf returns the list that an answer of the worker names.
func (w *World) toolsOf(a stepped) *toolList {
	return w.lists.get(a.toolsKey(), func() *toolList {
		if w.loaded.Relays != nil {
			return &toolList{shown: *a.Tools, run: w.usual.run}
		}
		return w.newToolList(*a.Tools, a.Unchecked)
	})
}

// toolsKey identifies a list of tools.
type toolsKey [sha256.Size]byte

func (a stepped) toolsKey() toolsKey {
	h := sha256.New()
	for _, t := range *a.Tools {
		_, _ = fmt.Fprintf(h, "%q %q %t %s\n", t.Name, t.Description, slices.Contains(a.Unchecked, t.Name), t.Parameters) // a hash does not fail
	}
	return toolsKey(h.Sum(nil))
}

// toolLists lets the sessions with equal tools share one list. It keeps no list that no session has, so its memory
// does not grow with the number of tasks.
type toolLists struct {
	mu    sync.Mutex
	inUse map[toolsKey]weak.Pointer[toolList]
}

func (l *toolLists) get(key toolsKey, build func() *toolList) *toolList {
	l.mu.Lock()
	defer l.mu.Unlock()
	if list := l.inUse[key].Value(); list != nil {
		return list
	}
	if l.inUse == nil {
		l.inUse = map[toolsKey]weak.Pointer[toolList]{}
	}
	list := build()
	l.inUse[key] = weak.Make(list)
	runtime.AddCleanup(list, l.forget, key)
	return list
}

func (l *toolLists) forget(key toolsKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// A new session may have got the same tools since the list was freed.
	if l.inUse[key].Value() == nil {
		delete(l.inUse, key)
	}
}

// namedSince returns the tools that the model is told about, or nil if the session still has the list before.
func (s *session) namedSince(before *toolList) []rollout.ToolSchema {
	if s.tools == before {
		return nil
	}
	return s.tools.shown
}
