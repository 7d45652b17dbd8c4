package remote

import (
	"context"
	"errors"
	"fmt"
	"regexp"

	"focus/internal/client/service"
	"focus/internal/fault/blame"
)

// ToolFailure returns an infrastructure failure if the error that a server reported for an action is one. It returns
// nil if the error is a mistake of the model.
func (c Config) ToolFailure(server, text string, action []byte) error {
	// "Internal Server Error" tells the model nothing, and can hide an outage as well as a bad argument.
	if hiddenException.MatchString(text) {
		return c.Exception(server, text, action)
	}
	return c.reported(server, text, action)
}

// hiddenException matches the generic texts that mcp, FastMCP, Starlette and NeMo-Gym send for an exception whose
// details they hide.
var hiddenException = regexp.MustCompile(`^"?((Error (executing|calling) tool [^\s:]+(: )?)+|Internal Server Error|An unknown error occurred|Request was cancelled)"?\s*$`)

// reported returns an error if the text of a server's error names an outage, a rejected key, or a missing package or
// program. Otherwise it returns nil.
func (c Config) reported(server, text string, action []byte) error {
	if err := blame.CheckPatterns(c.Outage, c.NotOutage); err != nil {
		return err
	}
	m := blame.Model{Said: string(action), Arguments: [][]byte{action}}
	found := blame.Outages{AddText: c.Outage, RemoveText: c.NotOutage}.FindInText(text, m)
	why := Broken
	switch found.Verdict {
	case blame.Policy:
		return nil
	case blame.Outage:
		why = Outage
	}
	err := fmt.Errorf("it reports %s; if the model can cause this error, match it with env.not_outage", service.Excerpt([]byte(text)))
	if found.Disputed {
		err = disputed{err, text}
	}
	return &Error{why, server, blame.Mark(found.Verdict, err)}
}

// Exception is like [Config.ToolFailure], for an exception that the server's code did not expect.
// Nobody knows who caused it, so it is a failure unless the job says otherwise.
func (c Config) Exception(server, text string, action []byte) error {
	// An outage is a failure also with `exceptions: show`, because the model cannot have caused it.
	if err := c.reported(server, text, action); err != nil {
		return err
	}
	if c.Exceptions == "show" {
		return nil
	}
	// An exception that matches env.not_outage is one that the model can cause, so the model reads it as its own
	// mistake.
	if c.NotOutage != "" {
		byModel, err := regexp.MatchString(c.NotOutage, text)
		if err != nil || byModel {
			return err
		}
	}
	return &Error{Broken, server, fmt.Errorf("its code raised an exception: %s; if its exceptions are mistakes of the model, set env.exceptions to show. An outage that the server does not describe is then scored too", service.Excerpt([]byte(text)))}
}

// withVerdict marks an error of a server with its verdict, which says who caused it.
func withVerdict(err error) error {
	failed, ok := errors.AsType[*Error](err)
	if !ok {
		return err
	}
	// Refine only the two general verdicts that an unmarked error gets. Any other verdict on the blame is already
	// exact.
	general := blame.Of(err)
	if general != blame.Infrastructure && general != blame.Refused {
		return err
	}
	transport := blame.OfConnection(err)
	if status, ok := errors.AsType[*StatusError](err); ok {
		transport = blame.OfStatus(status.Status)
	}
	switch {
	case transport == blame.Gone || transport == blame.Job:
		// Nothing listens, or the key is rejected. All rollouts would fail alike, so the job waits or stops.
		return blame.Mark(transport, err)
	case failed.Why == Outage:
		// The server answers, but a service behind it does not. If further tries fail too, the group is left for a resume.
		return blame.Mark(blame.Outage, err)
	}
	return blame.Mark(general, err)
}

// lost marks the error of a session as an outage if the whole server has gone with it. That uses up one of the
// rollout's tries, because the model's action may have ended the server. The next session waits for the server.
func (h *held) lost(ctx context.Context, err error) error {
	// The job does not wait for a server that belongs to this session alone, because no other session needs it.
	if blame.Of(err) != blame.Infrastructure || h.Ping == nil || h.Own {
		return err
	}
	if blame.Of(withVerdict(h.ping(ctx))) == blame.Gone {
		return blame.Mark(blame.Outage, err)
	}
	return err
}
