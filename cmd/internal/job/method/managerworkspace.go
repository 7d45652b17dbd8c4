package method

import (
	"errors"
	"fmt"
	"maps"

	contexts "focus/context"
	"focus/env"
	"focus/internal/turn/branchdata"
)

// maxWorkspaceUses limits how often one call of a manager can use c.workspace, in order to end an endless loop.
const maxWorkspaceUses = 16384

// workspaceUse is a call of a method of c.workspace. It is a request like any other, so a replay from the log repeats
// each write, and a logged result is reused only in a branch that has read the same texts.
type workspaceUse struct{ Method, Name, Text string }

// workspaceAnswer is the result of a call of c.workspace. Refusal says why the store has refused to write a text.
type workspaceAnswer struct {
	Value   any    `json:"value"`
	Refusal string `json:"refusal,omitempty"`
}

// useWorkspace lists, reads or writes the texts of c.workspace for the call at a line of the user's code.
func (v *managerCall) useWorkspace(use *workspaceUse, line string) (workspaceAnswer, error) {
	line += ": c.workspace"
	store, ok := v.c.Rollout.ContextData(contexts.SavedTextsKey).(env.Store)
	if !ok {
		return workspaceAnswer{}, v.badValueAt(line, errors.New("the job has none: add `workspace` to the list `context`, or use c.state"))
	}
	v.workspaceUses++
	if v.workspaceUses > maxWorkspaceUses {
		return workspaceAnswer{}, v.badValueAt(line, fmt.Errorf("one call may use it at most %d times: give its loop an end", maxWorkspaceUses))
	}
	switch use.Method {
	case "names":
		names, err := store.List()
		return workspaceAnswer{Value: append([]string{}, names...)}, err
	case "read":
		text, err := store.Read(use.Name)
		if _, missing := errors.AsType[*env.Refusal](err); missing {
			return workspaceAnswer{}, nil
		}
		return workspaceAnswer{Value: string(text)}, err
	}
	err := v.saveText(store, use.Name, use.Text)
	if refusal, ok := errors.AsType[*env.Refusal](err); ok {
		return workspaceAnswer{Refusal: refusal.Text}, nil
	}
	return workspaceAnswer{}, err
}

// saveText writes a text into a fork of the workspace, because other branches share the original store.
func (v *managerCall) saveText(shared env.Store, name, text string) error {
	fork, err := shared.Fork()
	if err != nil {
		return err
	}
	v.c.Rollout = v.c.Rollout.WithContextData(contexts.SavedTextsKey, fork)
	return fork.(env.Store).Write(name, []byte(text))
}

// branchData returns the context data that the branch keeps after a successful call: the managers' memories, and the
// workspace if the call has used it.
func (v *managerCall) branchData() map[string]any {
	all := memories{}
	maps.Copy(all, branchdata.Get[memories](&v.c.Rollout))
	all[v.manager] = new(v.memory)
	data := map[string]any{branchdata.Key[memories](): all}
	if v.workspaceUses > 0 {
		data[contexts.SavedTextsKey] = v.c.Rollout.ContextData(contexts.SavedTextsKey)
	}
	return data
}
