package terminal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"focus/env"
	"focus/internal/turn/content"
	"focus/internal/turn/replytext"
	"focus/rollout"
)

const (
	toolInstruction   = "You work in a Linux terminal. Use the tool bash to do the task. When it is done, reply without a tool call."
	fencedInstruction = "You work in a Linux terminal. To run a command, reply with one block such as\n\n```bash\nls\n```\n\n" +
		"You then get its output. " + shellRules + " When the task is done, reply without a block."
	notClosed = "The block does not end with ```, so nothing has run."
)

func (e *Env) opening(context.Context, rollout.Task) (none, []rollout.Message, error) {
	if e.fenced {
		return none{}, []rollout.Message{rollout.System(e.withNetwork(fencedInstruction))}, nil
	}
	return none{}, []rollout.Message{rollout.System(toolInstruction)}, nil
}

// Reset returns the first messages. The sandbox starts before an agent asks the model, or else at the first step.
func (e *Env) Reset(ctx context.Context, task rollout.Task) (env.Start, error) {
	start, err := e.tools.Reset(ctx, task)
	if err != nil {
		return start, err
	}
	start.Session.Workspace = &workspace{env: e, task: task}
	return start, nil
}

// workspaceOf returns the open workspace of a session.
func workspaceOf(ctx context.Context, s env.Session) (*workspace, error) {
	w, ok := s.Workspace.(*workspace)
	if !ok {
		return nil, errNoWorkspace
	}
	if w.at != nil {
		return w, nil
	}
	return w, w.Open(ctx, nil) // the caller is not focus's agent loop, so there is no log
}

// Step runs the commands of a reply. A reply without any ends the episode, and the tests score it.
func (e *Env) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	w, err := workspaceOf(ctx, s)
	if err != nil {
		return s, nil, err
	}
	before := w.at
	next, tr, err := e.apply(ctx, s, w, a)
	if err != nil {
		return s, nil, err
	}
	tr.Action = a
	tr.Files = w.at.filesSince(before)
	tr.Diffs = w.at.diffsSince(before)
	// A reply can have several commands. The transition names the failure of the earliest one.
	for p := w.at; p != before; p = p.parent {
		if p.Cause != "" {
			tr.Failure = &rollout.Failure{Class: rollout.FailureVisible, Cause: p.Cause}
		}
	}
	if !tr.Done {
		return next, tr, nil
	}
	// The model's own commands have used the time up, so the tests score what it has done so far.
	// Without a score, it could escape a bad reward with `sleep 9999`.
	if w.timeLeft() <= 0 && !w.at.Ended {
		tr.Stop = rollout.StopTimeLimit
		tr.Failure = &rollout.Failure{Class: rollout.FailureTask, Cause: env.CauseTimeLimit}
	}
	return w.score(ctx, next, tr)
}

var errNoWorkspace = errors.New("terminal: the session is closed, or another environment has made it")

// apply runs the tool calls of a reply, or its first fenced command.
func (e *Env) apply(ctx context.Context, s env.Session, w *workspace, a rollout.Action) (env.Session, *rollout.Transition, error) {
	if calls, ok := a.(rollout.Calls); ok && len(calls.Calls) > 0 {
		w.usesTools = true
	}
	commands := commandsOf(content.Trim(textOf(a)))
	onlyTools := e.config.Fenced != nil && !*e.config.Fenced
	// A model that calls tools often shows a command in its last words: "Done. Run it with ```bash …".
	// That block must not run, and the reply must end the episode.
	if len(commands) == 0 || w.usesTools || onlyTools {
		return e.tools.Step(ctx, s, a)
	}
	// The reply may have been cut within `rm -r /app/tmp`, and half of that command must not run.
	if !commands[0].Closed {
		return e.tools.Step(ctx, s, rollout.Invalid{Status: rollout.ParseTruncated, Feedback: notClosed})
	}
	arguments, _ := json.Marshal(map[string]string{"command": commands[0].Code}) // texts can always be written
	next, tr, err := e.tools.Step(ctx, s, rollout.Calls{Calls: []rollout.ToolCall{{Name: bashSchema.Name, Arguments: arguments}}})
	if err != nil {
		return s, nil, err
	}
	output := tr.Observations[0].Content
	if len(commands) > 1 {
		output = withNote(output, fmt.Sprintf("only the first of %d blocks has run", len(commands)))
	}
	// The model has made no tool call, so it gets the output as a message of the user.
	tr.Observations[0] = rollout.User(output)
	return next, tr, nil
}

// textOf returns the text of a reply, or "" for an unfinished segment of one.
func textOf(a rollout.Action) string {
	switch a := a.(type) {
	case rollout.Calls:
		return a.Content
	case rollout.Text:
		return a.Content
	case rollout.TokenChunk:
		if a.Final {
			return a.Reply
		}
	}
	return ""
}

// commandsOf returns the fenced blocks of a reply that are shell commands: the blocks marked as bash, sh or shell, or
// else the blocks without a language.
func commandsOf(reply string) []replytext.Block {
	var named, unnamed []replytext.Block
	for _, b := range replytext.CommandFences.Blocks(reply) {
		switch b.Language {
		case "bash", "sh", "shell":
			named = append(named, b)
		case "":
			unnamed = append(unnamed, b)
		}
	}
	// Beside a block for bash, a block without a language often just quotes the output of the last command.
	if len(named) > 0 {
		return named
	}
	return unnamed
}

// Finish runs no command, and lets the tests score the episode.
func (e *Env) Finish(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	w, err := workspaceOf(ctx, s)
	if err != nil {
		return s, nil, err
	}
	next, tr, err := e.tools.Finish(ctx, s, a)
	if err != nil {
		return s, nil, err
	}
	return w.score(ctx, next, tr)
}
