package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/agent"
	"focus/env"
	"focus/internal/config/defaults"
	"focus/internal/resume/replay"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// Rules say which changes of its history a program may make without starting a new row, and which agent
// is the main one.
type Rules struct {
	// Volatile lists regular expressions for parts of system messages that change between requests,
	// such as a date. The model keeps seeing the first version. In the replay of a branch, such parts may
	// differ in any message. Default: none.
	Volatile []string `yaml:"volatile"`
	// DroppedReasoning says what happens when the program sends a reply back without its reasoning. keep: the model
	// still sees it. fork: it does not, and a new training sequence starts. Default keep.
	DroppedReasoning string `yaml:"dropped_reasoning" default:"keep"`
	// IgnoreFields lists fields of requests that focus would refuse, and that the program does as well without, by
	// the names that the errors give. A route that is listed is still not found, but costs no reward. Default: none.
	IgnoreFields []string `yaml:"ignore_fields" resume:"free"`
	// Models says what the model names of requests mean: another server, such as a judge or a simulated user, or the
	// policy with or without training. Default: the program uses one name, which is the trained policy.
	Models map[string]NamedModel `yaml:"models,omitempty"`
	// Main is the name of the agent whose conversation rewards read: its header X-Focus-Agent, or else its
	// model name. Default: the agent that is asked last, without subagents and side requests.
	Main string `yaml:"main,omitempty"`
}

// Validate reports every invalid key.
func (r Rules) Validate() error {
	errs := []error{validateModels(r.Models)}
	for _, pattern := range r.Volatile {
		if _, err := replay.Compile(pattern); err != nil {
			errs = append(errs, fmt.Errorf("volatile: %w", err))
		}
	}
	if d := r.DroppedReasoning; d != "" && d != "keep" && d != "fork" {
		errs = append(errs, fmt.Errorf("dropped_reasoning: %q, must be keep or fork", d))
	}
	if slices.Contains(r.IgnoreFields, "") {
		errs = append(errs, errors.New("ignore_fields: an entry is empty; write the name that the error gives, such as logit_bias"))
	}
	return errors.Join(errs...)
}

// Model is the policy, the parser and the limits with which sessions take their turns.
type Model struct {
	// textAgent samples the replies to requests without tools, and toolAgent the replies to requests with tools.
	// toolAgentErr says why toolAgent is nil. That is an error only if a program offers tools.
	textAgent, toolAgent *agent.Agent
	toolAgentErr         error
	// plainAgent samples the replies to requests of the Completions API.
	plainAgent *agent.Agent
	// folder is nil without a context manager. limitsTokens says that the job limits the tokens of a rollout.
	folder       *folder
	limitsTokens bool
	// parser reads the replies of toolAgent, and is nil without that agent. givenParser is the parser that the job
	// names, or nil.
	parser, givenParser parser.Parser
	// uniqueCallIDs says that the tool calls of an agent are renumbered so that no id repeats.
	uniqueCallIDs bool
	// reader is the parser that the gateway uses itself. It knows the model's markers around reasoning, and it reads
	// the model's tool calls if any parser can.
	reader    parser.Parser
	policy    policy.Policy
	abilities policy.Abilities
	maxTurns  int
	// mainName, volatile, forkOnDroppedReasoning and ignoredFields hold the keys main, volatile, dropped_reasoning and
	// ignore_fields of the [Rules].
	mainName               string
	volatile               replay.Rule
	forkOnDroppedReasoning bool
	ignoredFields          []string
	// systemOnlyAtStart says that the chat template takes a system message only at the start.
	systemOnlyAtStart bool

	namedModels
	*pictureProof
}

// noEnv is the environment that [agent.New] requires. It is never called, because the program runs its own tools.
type noEnv struct{ env.Env }

func (noEnv) Abilities() env.Abilities { return env.Abilities{} }

// NewModel returns a model with the policy, parser, sampling parameters, seed and limits of an agent's configuration.
// MaxSteps limits all turns of a rollout, also the turns of subagents.
func NewModel(c agent.Config, r Rules) (*Model, error) {
	if err := r.Validate(); err != nil {
		return nil, err
	}
	folder, err := newFolder(c)
	if err != nil {
		return nil, err
	}
	if folder != nil && folder.ChoosesReplyLimit() {
		c.MaxTokens = folder.Room(0) // the manager may have lowered it
	}
	c.Env = noEnv{}
	c.Context = nil
	c.RowTools = false
	c.FinalAnswer = new(false)
	textAgent, err := agent.New(c)
	if err != nil {
		return nil, err
	}
	m := &Model{
		textAgent:              textAgent,
		folder:                 folder,
		limitsTokens:           c.MaxRolloutTokens > 0,
		givenParser:            c.Parser,
		uniqueCallIDs:          c.UniqueCallIDs,
		pictureProof:           new(pictureProof),
		policy:                 c.Policy,
		mainName:               r.Main,
		abilities:              textAgent.Abilities(),
		maxTurns:               cmp.Or(c.MaxSteps, agent.DefaultMaxSteps),
		forkOnDroppedReasoning: defaults.Fill(r).DroppedReasoning == "fork",
		ignoredFields:          r.IgnoreFields,
	}
	m.volatile, _ = replay.Compile(r.Volatile...) // Validate has compiled them
	m.systemOnlyAtStart = !m.showsLateSystem()
	if err := m.openModels(c, r); err != nil {
		return nil, err
	}

	plain := c
	plain.Parser = noParser{}
	m.plainAgent, err = agent.New(plain)
	if err != nil {
		return nil, err
	}

	c.RowTools = true
	m.setToolAgent(agent.New(c))
	return m, m.chooseParsers()
}

// setToolAgent stores the agent for requests with tools, or the reason why there is none.
func (m *Model) setToolAgent(a *agent.Agent, err error) {
	m.toolAgent, m.toolAgentErr = a, err
	if err != nil {
		m.toolAgent = nil
	}
}

// chooseParsers sets the parser and the reader by the chat template.
func (m *Model) chooseParsers() error {
	chosen, _, err := parser.Choose(m.givenParser, m.abilities.Template, m.toolAgent != nil)
	if err != nil {
		return err
	}
	if m.toolAgent != nil {
		m.parser = chosen
	}
	m.reader, err = parser.Fit(chosen, m.abilities.Template)
	return err
}

// forTask returns the model with the chat template and the parsers of one task.
func (m *Model) forTask(task *rollout.Task) (*Model, error) {
	textAgent, err := m.textAgent.ForTask(task)
	if err != nil || textAgent == m.textAgent {
		return m, err
	}
	own := new(*m)
	own.textAgent = textAgent
	own.policy = textAgent.Policy()
	own.abilities = textAgent.Abilities()
	if m.toolAgent != nil {
		own.setToolAgent(m.toolAgent.ForTask(task))
	}
	if task.TemplateKwargs == "" {
		return own, nil
	}
	return own, own.chooseParsers()
}

// showsLateSystem reports whether the chat template renders each system message in its place.
func (m *Model) showsLateSystem() bool {
	// A template can refuse a late system message, drop it, or move it. So the texts must come out in their order.
	marks := []string{"first7", "second7", "third7", "fourth7", "fifth7", "sixth7"}
	p, err := m.policy.Prepare([]rollout.Message{
		rollout.System(marks[0]), rollout.System(marks[1]), rollout.User(marks[2]),
		rollout.Assistant(marks[3]), rollout.User(marks[4]), rollout.System(marks[5]),
	}, nil)
	if err != nil {
		return false
	}
	text, _ := m.abilities.Decode(p.Tokens.Slice())
	for _, mark := range marks {
		var found bool
		_, text, found = strings.Cut(text, mark)
		if !found {
			return false
		}
	}
	return true
}

// Bounds returns the turns and sampled ids to reserve for a rollout from a checkpoint on.
func (m *Model) Bounds(from rollout.State) (turns, tokens int) { return m.textAgent.Bounds(from, 0) }

// Parser returns the name of the parser if it was chosen by the chat template.
func (m *Model) Parser() string { return cmp.Or(m.toolAgent, m.textAgent).Dialect() }

// Name is the name under which programs see the model. A request may give any name.
func (m *Model) Name() string { return "policy" }

// Window is the context length: the most tokens of a prompt with its reply. 0 means that it is unknown.
func (m *Model) Window() int { return m.abilities.Window }
