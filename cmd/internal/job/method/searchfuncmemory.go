package method

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"

	"focus/dataset"
	"focus/internal/batch/engine"
	"focus/internal/batch/shared"
	"focus/search"
)

// This file gives a search in Go its memory, and collects what it writes.

// remember implements [search.Abilities].Remember. Each call starts from what the group was given, so a function that
// runs again after an error does not write twice.
func (p *funcPlanner) remember(t *search.FuncTree, run func() error) error {
	own, given := p.of.Own, p.with.Memory
	var before json.RawMessage
	if own.UsesState {
		var err error
		before, err = p.of.readState(given.State)
		if err != nil {
			return err
		}
		t.State, err = decodeState[any](before)
		if err != nil {
			return err
		}
	}
	if own.UsesShared {
		t.Shared = map[string]float64{}
		maps.Copy(t.Shared, given.Shared)
	}
	additions := shared.Additions{Seen: given.Shared}
	var refusal error
	t.AddShared = func(name string, amount, keep float64) {
		if !own.UsesShared {
			refusal = errors.New("AddShared needs a declaration: set Func.UsesShared")
		} else if err := additions.Add(dataset.SharedAddition{Name: name, Amount: amount, Keep: keep}); err != nil {
			refusal = cmp.Or(refusal, fmt.Errorf("AddShared: %w", err))
		}
	}

	err := run()

	if !maps.Equal(t.Shared, given.Shared) {
		refusal = cmp.Or(refusal, errors.New("the search has changed FuncTree.Shared, which no other group sees: call AddShared"))
	}
	if !own.UsesState && t.State != nil {
		refusal = cmp.Or(refusal, errors.New("FuncTree.State needs a declaration: set Func.UsesState"))
	}
	after, errState := changedState(before, t.State)
	refusal = cmp.Or(refusal, errState)
	p.written.Additions = additions.List
	p.written.State, p.writeErr = p.of.replaceState(given.State, after)
	if refusal != nil {
		p.writeErr = p.of.badValueAt(p.of.path, refusal)
	}
	return cmp.Or(err, p.writeErr)
}

// Written returns what the search's function had written when it returned. The error matters if a budget has ended the
// search, because the result of the function is ignored then.
func (p *funcPlanner) Written() (engine.Written, error) { return p.written, p.writeErr }

// decodeState returns the entries of a search's state. The result is never nil.
func decodeState[V any](text json.RawMessage) (map[string]V, error) {
	state := map[string]V{}
	if text == nil {
		return state, nil
	}
	return state, json.Unmarshal(text, &state)
}

// changedState returns the JSON of the state that a search has left, or nil if it equals the one before.
func changedState(before json.RawMessage, state map[string]any) (json.RawMessage, error) {
	values, errValues := decodeState[any](before)
	texts, errTexts := decodeState[json.RawMessage](before)
	if err := cmp.Or(errValues, errTexts); err != nil {
		return nil, err
	}
	if maps.EqualFunc(state, values, reflect.DeepEqual) {
		return nil, nil
	}
	after := map[string]any{}
	for key, value := range state {
		after[key] = value
		// An entry that the search has not changed keeps its text. Otherwise an estimator in Python would get its float
		// 1.0 back as an int, and a large int rounded.
		if old, existed := values[key]; existed && reflect.DeepEqual(value, old) {
			after[key] = texts[key]
		}
	}
	text, err := json.Marshal(after)
	switch {
	case err != nil:
		return nil, fmt.Errorf("FuncTree.State must be JSON: %w", err)
	case len(text) > maxStateBytes:
		return nil, fmt.Errorf("FuncTree.State has %d bytes of JSON, and may have %d: keep less", len(text), maxStateBytes)
	}
	return text, nil
}
