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

	"focus/internal/batch/facts"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// exitUnscored is the exit code by which a command says that its rollout must not be scored. It is EX_TEMPFAIL of sysexits.h.
const exitUnscored = 75

// causedError is an error with the cause under which the job counts it.
type causedError struct{ cause, text string }

func (e causedError) Error() string { return e.text }
func (e causedError) Cause() string { return e.cause }

// unscoredCrash returns an error if a program has failed for a reason that the policy has not caused, such as an
// outage. It returns nil if the program has not failed, or if its failure is to be scored.
func (p *Player) unscoredCrash(ctx context.Context, t *execution, s rollout.State, end exit) error {
	asked := t.session.Requests() > 0
	if end.code == 0 && end.stderr == "" && end.raised == nil {
		return nil
	}
	// After a limit or a prompt that is too long, the exit of a command is only an effect of that, and another try
	// would end alike. A function or a trainer's program goes on to compute its reward, and its judge can be down then,
	// so it is still examined.
	if p.command != nil && asked && s.Reason() != rollout.StopProgramFailed {
		return nil
	}
	if s.Failure != nil && s.Failure.Cause == facts.RefusedRequest {
		return nil // the rollout has no score anyway, and that cause names the field
	}
	end.failure = p.secretMasker(ctx, t)(end.failure)
	if end.code == exitUnscored {
		return blame.Mark(blame.Outage, causedError{"player_unscored", "the program asks not to be scored: " + end.failure})
	}
	found := p.findCause(end, modelTexts(s))
	// In a sandbox, most crashes are scored. A sandbox reaches no service that could be down, unless the job lists one,
	// and the model can remove the programs of its image. Only the packages of the host's installation are out of the
	// model's reach. A crash before the first request does not stop the job here, because only one image of many may be
	// broken.
	lacksHostPackage := found.Lacks == blame.Package && asked && p.command != nil && p.command.hostInterpreter
	if t.attempt != nil && !found.Listed && !lacksHostPackage {
		return nil
	}
	found.Error = fmt.Sprintf("%.500s", p.secretMasker(ctx, t)(found.Error))
	if !asked && p.command != nil {
		found.Error = fmt.Sprintf("the program ended before its first request: exit code %d: %s", end.code, found.Error)
	}
	switch found.Verdict {
	case blame.Outage:
		// If this were scored, the model would learn not to use the tool whose service is down.
		return blame.Mark(blame.Outage, causedError{"player_unreachable", found.Error + ". A service of the program is down\n" + end.failure})
	case blame.Job:
		return blame.Mark(blame.Job, causedError{"player_setup", found.Error + ". " + p.adviceFor(found.Lacks) + "\n" + end.failure})
	}
	return nil
}

// findCause returns who has caused the failure of a function, a command, or a program that a trainer runs.
func (p *Player) findCause(end exit, m blame.Model) blame.Finding {
	switch {
	case p.function != nil:
		return p.job.Outages.Find(end.raised, m)
	case p.command != nil:
		return p.command.crash(end).Find(p.job.Outages, m)
	}
	return p.job.Rollouts.crash(end).Find(p.job.Outages, m)
}

// adviceFor returns what the user should do about something that the program lacks, such as a package.
func (p *Player) adviceFor(lacks blame.Lack) string {
	switch {
	case lacks != blame.Package || p.function != nil:
		return lacks.Cure()
	case p.command != nil:
		return "Install the package where player.command finds it"
	}
	return "Install the package where your program finds it"
}

// modelTexts returns what the policy has read and written in a rollout, so that package blame can tell whether an error
// comes from those texts. The arguments of tool calls are also given decoded, as a program reads them.
func modelTexts(s rollout.State) blame.Model {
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
		fmt.Fprintln(&said, reply.Reasoning, reply.Content, decodeJSON([]byte(reply.Content)))
		m.Arguments = nil // the calls of earlier replies have ended
		for _, call := range reply.ToolCalls {
			fmt.Fprintln(&said, call.Name, string(call.Arguments), decodeJSON(call.Arguments))
			m.Arguments = append(m.Arguments, call.Arguments)
		}
	}
	m.Said = said.String()
	return m
}

// crash describes a failed exit of the command for package blame, with what is known about the command's files.
func (c *command) crash(end exit) blame.Crash {
	hasScript := slices.ContainsFunc(c.args, func(word string) bool { return strings.HasSuffix(word, ".py") && c.isJobFile(word) })
	isPython := pythonName.MatchString(filepath.Base(c.program[0]))
	return blame.Crash{
		Stderr: end.stderr, Code: end.code, OfJob: c.isJobFile, Source: c.source,
		Python: isPython, Inline: isPython && slices.Contains(c.args, "-c"),
		Begins: func(file string) bool {
			_, isCode := c.code[file]
			// If the command is a wrapper or an installed program, its first Python script is not known. Then any file
			// of the job can be that script.
			return isCode || slices.Contains(c.args, file) || !hasScript && c.isJobFile(file)
		},
	}
}

// isJobFile reports whether a file came with the job, so that the model cannot have written it. In a sandbox such a
// file is mounted read-only, and on the host it is older than the job's first rollout.
func (c *command) isJobFile(file string) bool {
	if c.terminal != nil {
		return slices.ContainsFunc(c.mounts, func(mount string) bool { return file == mount || strings.HasPrefix(file, mount+"/") })
	}
	if _, isCode := c.code[file]; isCode {
		return true
	}
	info, err := os.Stat(file)
	return err == nil && filepath.IsAbs(file) && !info.ModTime().After(c.foundAt)
}

// source returns the beginning of a file of the job. For any other file name, it returns the command's arguments and
// the text of its scripts.
func (c *command) source(file string) string {
	if c.isJobFile(file) {
		return beginningOf(file)
	}
	texts := slices.Clone(c.args)
	for script := range maps.Keys(c.watched) {
		texts = append(texts, beginningOf(script))
	}
	return strings.Join(texts, "\n")
}

// beginningOf returns the first [maxWatched] bytes of a file. It returns an empty text if the file cannot be read,
// because such a file proves nothing.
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
