package method

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"focus/search/credit"
)

// maxStateBytes is the most JSON that the state of a task may have, because each of its groups stores it.
const maxStateBytes = 1 << 16

// SearchMemory says what a user's search reads of earlier groups: the state of its task, and the numbers that all tasks
// share.
type SearchMemory struct{ State, Shared bool }

// IsUsed reports whether the search reads either.
func (m SearchMemory) IsUsed() bool { return m.State || m.Shared }

// stateKey names the part of a task's state that a search gets; see [creditCall].states.
type stateKey string

// ShareState implements [OwnSearch]. It takes the key of the first Python estimator in m that has the parameter `state`.
// If there is none, the search has the first key for itself.
func (k *stateKey) ShareState(m credit.Method) {
	first := slices.IndexFunc(estimatorsIn(m), func(e *estimator) bool { return e.about.State })
	*k = stateKey(strconv.Itoa(max(0, first)))
}

// partsOfState splits the state of a task by the keys of its estimators.
func partsOfState(all string) (map[string]json.RawMessage, error) {
	parts := map[string]json.RawMessage{}
	if all == "" {
		return parts, nil
	}
	if err := json.Unmarshal([]byte(all), &parts); err != nil {
		return nil, fmt.Errorf("read the state of the task: %w", err)
	}
	return parts, nil
}

// readState returns the JSON of the search's part in the state of a task, or nil.
func (k *stateKey) readState(all string) (json.RawMessage, error) {
	parts, err := partsOfState(all)
	return parts[string(*k)], err
}

// replaceState returns the state of a task with a new part of the search. If own is empty, the state stays as it is.
func (k *stateKey) replaceState(all string, own json.RawMessage) (string, error) {
	if len(own) == 0 {
		return all, nil
	}
	parts, err := partsOfState(all)
	if err != nil {
		return "", err
	}
	parts[string(*k)] = own
	text, err := json.Marshal(parts)
	return string(text), err
}
