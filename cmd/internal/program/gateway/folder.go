package gateway

import (
	"context"
	"slices"
	"strings"

	"focus/agent"
	"focus/cmd/internal/program/programenv"
	contexts "focus/context"
	"focus/rollout"
)

// folder is the agent's own loop with the job's context manager. It only folds, and never samples a reply to the task.
type folder struct {
	*agent.Agent
	// replacesRequests says that the job lets notes replace the user's latest messages, with the key replace_request.
	replacesRequests bool
	// unvouched are the managers that may have their own Prepare, RecordReply or Apply.
	unvouched []contexts.Manager
}

// ManagerError says that the job's context manager cannot fold the history of a program.
type ManagerError struct{ Err error }

func (e ManagerError) Error() string { return e.Err.Error() }
func (e ManagerError) Unwrap() error { return e.Err }

// newFolder returns the folder of a job, or nil if its context manager never acts.
func newFolder(c agent.Config) (*folder, error) {
	if c.Context == nil {
		return nil, nil
	}
	if err := contexts.CheckForProgram(c.Context); err != nil {
		return nil, ManagerError{err}
	}
	f, acts := &folder{}, false
	for _, member := range contexts.Members(c.Context) {
		_, compacts := contexts.CompactorOf(member.Manager)
		acts = acts || compacts
		if notes, ok := contexts.AbilitiesOf(member.Manager).Options.(contexts.SummarizeConfig); ok && notes.ReplaceRequest {
			f.replacesRequests = true
		}
	}
	if !acts {
		return nil, nil
	}
	c.Env = programenv.Env{}
	c.Context = contexts.WithoutStep(c.Context) // a step is a request of the program
	c.RowTools = false
	c.FinalAnswer = new(false)
	var err error
	f.Agent, err = agent.New(c)
	if err != nil {
		return nil, err
	}
	for _, member := range contexts.Members(c.Context) {
		if err := checkHandsOver(context.Background(), member.Manager, f.Agent, madeUpExchange()); err != nil {
			return nil, ManagerError{err}
		}
		if !member.OnlyAppends() {
			f.unvouched = append(f.unvouched, member.Manager)
		}
	}
	return f, nil
}

// start returns the state of a conversation that begins with these messages.
func (f *folder) start(ctx context.Context, task rollout.Task, seed []rollout.Message, tools []rollout.ToolSchema) (rollout.State, error) {
	opening := task
	opening.Messages = seed
	opening.Tools = tools
	s, err := f.Start(ctx, opening, "")
	s.Task = task
	s.Task.Tools = nil // only the tools of a request count
	return s, err
}

// Folds reports whether a context manager decides what the model sees of a program's history.
func (m *Model) Folds() bool { return m.folder != nil }

// RehearseFolds tries the context manager on made-up turns, so that one that cannot fold a program's history is refused
// before the job starts.
func (m *Model) RehearseFolds(ctx context.Context, task rollout.Task) error {
	if m.folder == nil {
		return nil
	}
	seed := task.Messages
	if len(seed) == 0 {
		seed = []rollout.Message{rollout.User("This task is made up for a rehearsal.")}
	}
	s, err := m.folder.start(ctx, task, seed, nil)
	if err != nil {
		return err
	}
	own, err := m.folder.ForTask(&task)
	if err != nil {
		return err
	}
	s.Branch = "rehearsal"
	return own.Manager().Abilities().Rehearse(ctx, s, own) // that of a list is never nil
}

// withUnread puts back the messages of the user that the model has not read, if a fold has removed them from before.
// Any of them can be a question, such as a request for the program's own summary, and notes are no answer to it.
func (f *folder) withUnread(after, before rollout.State) rollout.State {
	if f.replacesRequests || before.Len() == 0 {
		return after
	}
	var unread []rollout.Message
	for m := range before.Messages.Backward() {
		if m.Role == rollout.RoleAssistant || m.Summary {
			break
		}
		if m.Role != rollout.RoleTool {
			unread = append(unread, m)
		}
	}
	kept := after.Messages.From(0)
	for _, m := range before.Seed {
		if len(kept) > 0 && kept[0].SameContent(m) {
			kept = kept[1:]
		}
	}
	for _, m := range slices.Backward(unread) {
		// A manager may add a reminder to the message, or put its notes before it.
		shows := func(k rollout.Message) bool {
			return k.Role == m.Role && len(k.Pictures) >= len(m.Pictures) && (strings.HasPrefix(k.Content, m.Content) || strings.HasSuffix(k.Content, m.Content))
		}
		if !slices.ContainsFunc(kept, shows) {
			after = after.WithMessages(m)
		}
	}
	return after
}
