package mcp

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"focus/env"
	"focus/env/remote"
	"focus/internal/client/child"
	"focus/rollout"
)

// Name is the kind of the environment in a job file.
const Name = "mcp"

// version is the last version of the protocol that has sessions.
const version = "2025-11-25"

// defaultProcesses is the default of sessions for a server that focus starts.
const defaultProcesses = 16

type protocol struct {
	cfg  Config
	http *http.Client
	code child.Code
	// tools are listed by the probe.
	tools []rollout.ToolSchema
}

// New returns an environment. It connects to nothing until it is probed.
func New(c Config) (*remote.Env, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if c.Sessions == 0 && len(c.Command) > 0 {
		c.Sessions = defaultProcesses
	}
	client, err := remote.NewClient(c.URL, c.Config)
	if err != nil {
		return nil, err
	}
	p := &protocol{cfg: c, http: client, code: child.CodeOf(c.Command)}
	r := remote.Protocol{Name: Name, Key: "url", Probe: p.probe, Open: p.open, End: p.end, Final: c.FinalTools, HTTP: p.http}
	if len(c.Command) > 0 {
		r.Key, r.End = "command", nil // the server ends with this process
	}
	return remote.New(r, c.Config), nil
}

// server names the server in errors.
func (p *protocol) server() string {
	if p.cfg.URL != "" {
		return p.cfg.URL
	}
	return strings.Join(p.cfg.Command, " ")
}

// probe lists the tools.
func (p *protocol) probe(ctx context.Context) (env.Abilities, error) {
	c, err := p.connect(ctx)
	if err != nil {
		return env.Abilities{}, err
	}
	tools, err := c.list(ctx)
	if err != nil {
		return env.Abilities{}, errors.Join(c.failure(remote.Broken, "list its tools", err), c.close())
	}
	if len(tools) == 0 {
		return env.Abilities{}, errors.Join(c.failure(remote.Refused, "list its tools", errors.New("it has none")), c.close())
	}
	if err := p.checkFinal(tools); err != nil {
		return env.Abilities{}, errors.Join(err, c.close())
	}
	p.tools = tools
	return env.Abilities{Tools: tools, CheckTask: checkTask, Unscored: true, Code: p.code}, c.close()
}

// checkFinal refuses names of final tools that the server does not have.
func (p *protocol) checkFinal(tools []rollout.ToolSchema) error {
	names := make([]string, len(tools))
	for i, t := range tools {
		names[i] = t.Name
	}
	for _, name := range p.cfg.FinalTools {
		if !slices.Contains(names, name) {
			return fmt.Errorf("final_tools: the server has no tool %q, only %s", name, strings.Join(names, ", "))
		}
	}
	return nil
}

// checkTask refuses a task without a prompt, because a server of tools writes none.
func checkTask(_ context.Context, task rollout.Task) error {
	if len(task.Messages) == 0 {
		return errors.New("its row has no prompt, and an environment of kind mcp writes none")
	}
	return nil
}

func (p *protocol) open(ctx context.Context, task rollout.Task) (*remote.Session, error) {
	if err := checkTask(ctx, task); err != nil {
		return nil, err
	}
	c, err := p.connect(ctx)
	if err != nil {
		return nil, err
	}
	return &remote.Session{Messages: task.Messages, Tools: p.tools, Call: c.call, Ping: c.ping, Own: c.process != nil, Close: c.close, Lease: c.lease()}, nil
}

// ping asks whether the server answers.
func (c *connection) ping(ctx context.Context) error {
	if err := c.session.Ping(ctx, nil); err != nil {
		return c.failure(remote.Lost, "ping", err)
	}
	return nil
}
