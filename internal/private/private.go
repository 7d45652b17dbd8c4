// Package private lets the packages of focus pass values to each other inside released types. An exported field or
// another parameter would be a promise to users.
package private

import "focus/rollout"

// SavedTextsKey names the store of the manager `workspace` in a rollout's context data.
const SavedTextsKey = "focus.workspace"

// ForcedFoldKey is set in the context data that a manager gets for a fold of agent.Config.ForceFolds.
const ForcedFoldKey = "focus.forced"

const positionKey = "focus.position"

// AtPosition returns the state that a context manager gets, which knows its own rewrites by its position in a list.
func AtPosition(s *rollout.State, position int) rollout.State {
	if position == 0 {
		return *s
	}
	return s.WithContextData(positionKey, position)
}

// Position returns that of [AtPosition], or 0.
func Position(s *rollout.State) int {
	position, _ := s.ContextData(positionKey).(int)
	return position
}
