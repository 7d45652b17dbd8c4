package contexts

import (
	"context"

	"focus/env"
	"focus/rollout"
)

// SavedTextsKey names the [env.Store] of a [Workspace] in the context data of a rollout. Another manager of the list
// can read it. Branches share it, so write only to a fork, and return that under this key in [Result].Data.
const SavedTextsKey = "focus.workspace"

// savedTexts returns the store of a [Workspace], or nil if the agent has none.
func savedTexts(rs *rollout.State) rollout.Workspace {
	ws, _ := rs.ContextData(SavedTextsKey).(rollout.Workspace)
	return ws
}

// Workspace gives the model the context tools store, recall and stored, for texts that outlast each compaction. It
// works with any environment. In a [List] with [Summarize], a fold has the same tools and texts.
type Workspace struct {
	ContextTools
	stores env.Workspaces
	tools  *env.ToolEnv[foldState]
}

// NewWorkspace returns a context manager with the tools store, recall and stored. c sets the limits of its store.
func NewWorkspace(c env.MemoryConfig) (*Workspace, error) {
	stores, err := env.MemoryWorkspaces(c)
	if err != nil {
		return nil, err
	}
	m := &Workspace{stores: stores, tools: storeTools()}
	for _, schema := range m.tools.Abilities().Tools {
		m.operations = append(m.operations, Operation{Schema: schema, Run: m.run})
	}
	return m, nil
}

// Abilities has the three tools, and gives each rollout its store.
func (m *Workspace) Abilities() Abilities {
	if m == nil {
		return abilitiesOfNil(m)
	}
	m = m.constructed()
	can := m.ContextTools.Abilities()
	can.Initialize = m.initialize
	can.lacksCompact = is[Workspace]
	return can
}

// Apply runs the calls of the three tools, as [ContextTools.Apply] does.
func (m *Workspace) Apply(ctx context.Context, rs rollout.State, action rollout.Action, a Agent, ending Ending) (Applied, error) {
	return m.constructed().ContextTools.Apply(ctx, rs, action, a, ending)
}

// initialize gives a new rollout an empty store for its saved texts.
func (m *Workspace) initialize(ctx context.Context, rs rollout.State, a Agent) (rollout.State, error) {
	ws, err := m.stores.Open(ctx, rs.Task)
	if err != nil {
		return rs, err
	}
	return m.ContextTools.initialize(ctx, rs.WithContextData(SavedTextsKey, ws), a)
}

// run answers a call of store, recall or stored. It works on a copy of the saved texts, because branches share them.
func (m *Workspace) run(ctx context.Context, c OperationCall) (Operated, error) {
	ws, err := savedTexts(&c.Rollout).Fork()
	if err != nil {
		return Operated{}, err
	}
	call := rollout.Calls{Calls: []rollout.ToolCall{{Name: c.Name, Arguments: c.Arguments}}}
	_, tr, err := m.tools.Step(ctx, env.Session{State: env.Episode[foldState]{}, Workspace: ws}, call)
	if err != nil {
		return Operated{}, err
	}
	result := tr.Observations[0].Content
	if tr.Failure != nil {
		return Operated{}, &Error{result}
	}
	return Operated{Rollout: c.Rollout.WithContextData(SavedTextsKey, ws), Result: result}, nil
}
