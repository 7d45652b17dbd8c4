package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"focus/cmd/internal/run/tally"
	"focus/internal/blame"
	"focus/rollout"
)

// exitUnscored is the exit code by which a command says that its rollout must not be scored. It is EX_TEMPFAIL of sysexits.h.
const exitUnscored = 75

// causedError is an error with the cause under which the job counts it.
type causedError struct{ cause, text string }

func (e causedError) Error() string { return e.text }
func (e causedError) Cause() string { return e.cause }

// notOfPolicy returns an error if the policy has not caused the bad end of a program, and nil if that is to be scored.
func (p *Player) notOfPolicy(ctx context.Context, t *execution, s rollout.State, end exit) error {
	asked := t.session.Requests() > 0
	if end.code == 0 && end.stderr == "" && end.raised == nil {
		return nil
	}
	// After a limit or a prompt that is too long, the exit of a command is only an effect of that, and would come
	// again. Another program goes on to compute its reward, and its judge can be down then.
	if p.command != nil && asked && s.Reason() != rollout.StopProgramFailed {
		return nil
	}
	if s.Failure != nil && s.Failure.Cause == tally.RefusedRequest {
		return nil // the rollout has no score anyway, and that cause names the field
	}
	end.failure = p.hider(ctx, t)(end.failure)
	if end.code == exitUnscored {
		return blame.Mark(blame.Outage, causedError{"player_unscored", "the program asks not to be scored: " + end.failure})
	}
	found := p.find(end, modelIn(s))
	// A sandbox has no service that could come back, unless the job names one, and the model can remove the programs
	// of its image. Only the packages of the host's installation are out of its reach. One image of many can fail
	// before the first request.
	lacksHostPackage := found.Lacks == blame.Package && asked && p.command != nil && p.command.hostInterpreter
	if t.attempt != nil && !found.Listed && !lacksHostPackage {
		return nil
	}
	found.Error = fmt.Sprintf("%.500s", p.hider(ctx, t)(found.Error))
	if !asked && p.command != nil {
		found.Error = fmt.Sprintf("the program ended before its first request: exit code %d: %s", end.code, found.Error)
	}
	switch found.Verdict {
	case blame.Outage:
		// If this were scored, the model would learn not to use the tool whose service is down.
		return blame.Mark(blame.Outage, causedError{"player_unreachable", found.Error + ". A service of the program is down\n" + end.failure})
	case blame.Job:
		return blame.Mark(blame.Job, causedError{"player_setup", found.Error + ". " + p.cure(found.Lacks) + "\n" + end.failure})
	}
	return nil
}

// find returns who caused the bad end of a function, a command, or a program from outside.
func (p *Player) find(end exit, m blame.Model) blame.Finding {
	switch {
	case p.function != nil:
		return p.job.Outages.Find(end.raised, m)
	case p.command != nil:
		return p.command.crash(end).Find(p.job.Outages, m)
	}
	return p.job.Rollouts.raised(end).Find(p.job.Outages, m)
}

// cure says what to do about something that the program lacks.
func (p *Player) cure(lacks blame.Lack) string {
	switch {
	case lacks != blame.Package || p.function != nil:
		return lacks.Cure()
	case p.command != nil:
		return "Install the package where player.command finds it"
	}
	return "Install the package where your program finds it"
}

// modelIn returns what the policy has written in a rollout, with the arguments of its calls as a program reads them.
func modelIn(s rollout.State) blame.Model {
	var m blame.Model
	var said strings.Builder
	for t := range s.Turns() {
		if t.Conversation == nil || t.Conversation.Messages.Len() == 0 {
			continue
		}
		last := t.Conversation.Messages.Len() - 1
		if said.Len() == 0 {
			m.Given = blame.Given(t.Conversation.Messages.Truncate(last).From(0), t.Conversation.Tools) + "\n" + string(s.Task.Row)
		}
		unread := last
		for unread > 0 && t.Conversation.Messages.At(unread-1).Role != rollout.RoleAssistant {
			unread--
		}
		m.Earlier = append(m.Earlier, t.Conversation.Messages.From(unread)...)
		reply := t.Conversation.Messages.At(last)
		fmt.Fprintln(&said, reply.Reasoning, reply.Content, decoded([]byte(reply.Content)))
		m.Arguments = nil // the calls of earlier replies have ended
		for _, call := range reply.ToolCalls {
			fmt.Fprintln(&said, call.Name, string(call.Arguments), decoded(call.Arguments))
			m.Arguments = append(m.Arguments, call.Arguments)
		}
	}
	m.Said = said.String()
	return m
}

// crash describes a bad exit of the command, with what is known of its files.
func (c *command) crash(end exit) blame.Crash {
	hasScript := slices.ContainsFunc(c.args, func(word string) bool { return strings.HasSuffix(word, ".py") && c.ofJob(word) })
	isPython := pythonName.MatchString(filepath.Base(c.program[0]))
	return blame.Crash{
		Stderr: end.stderr, Code: end.code, OfJob: c.ofJob, Source: c.source,
		Python: isPython, Inline: isPython && slices.Contains(c.args, "-c"),
		Begins: func(file string) bool {
			_, isCode := c.code[file]
			// Of a wrapper or an installed command, the script in which Python begins is not known.
			return isCode || slices.Contains(c.args, file) || !hasScript && c.ofJob(file)
		},
	}
}

// ofJob reports whether the model cannot have written a file: in a sandbox it is mounted read-only, and on the
// host it is older than the job's first rollout.
func (c *command) ofJob(file string) bool {
	if c.terminal != nil {
		return slices.ContainsFunc(c.mounts, func(mount string) bool { return file == mount || strings.HasPrefix(file, mount+"/") })
	}
	if _, isCode := c.code[file]; isCode {
		return true
	}
	info, err := os.Stat(file)
	return err == nil && filepath.IsAbs(file) && !info.ModTime().After(c.found)
}

// source returns the beginning of a file of the job. For any other name it returns the command with its scripts.
func (c *command) source(file string) string {
	if c.ofJob(file) {
		return beginningOf(file)
	}
	texts := slices.Clone(c.args)
	for script := range maps.Keys(c.watched) {
		texts = append(texts, beginningOf(script))
	}
	return strings.Join(texts, "\n")
}

// beginningOf returns the first [maxWatched] bytes of a file. One that cannot be read proves nothing, so it is empty.
func beginningOf(file string) string {
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	text, err := io.ReadAll(io.LimitReader(f, maxWatched))
	if errors.Join(err, f.Close()) != nil {
		return ""
	}
	return string(text)
}
