package contexts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/internal/config/defaults"
	"focus/policy"
	"focus/rollout"
)

// maskedText is the placeholder that replaces a masked observation.
const maskedText = "[old output removed]"

// MaskConfig configures a [MaskObservations]. The zero value works. KeepTools is a pointer, so that == still compiles.
type MaskConfig struct {
	// Trigger decides when to clear. Default: [PromptTokens].
	Trigger Trigger `yaml:"-"`
	// Keep is how many of the last observations stay. Those that the model has not read always stay.
	// Default: as many as fit the context, up to 3.
	Keep *int `yaml:"keep"`
	// Batch clears old observations only in batches of this size, as `polling` does in SWE-agent. Default (0) 1: the
	// trigger clears all but the last `keep`.
	Batch int `yaml:"batch" default:"1"`
	// KeepTools names the tools whose results always stay. They do not count for `keep` and `batch`. Default: none.
	KeepTools *[]string `yaml:"keep_tools"`
}

// Validate returns an error that names every invalid option.
func (c MaskConfig) Validate() error {
	return errors.Join(notNegative("keep", c.keep()), notNegative("batch", c.Batch))
}

func (c MaskConfig) keep() int {
	if c.Keep == nil {
		return defaultKeptObservations
	}
	return *c.Keep
}

func (c MaskConfig) keepTools() []string {
	if c.KeepTools == nil {
		return nil
	}
	return *c.KeepTools
}

// MaskObservations puts a placeholder in the place of old observations, and keeps all replies. It costs no step.
// Observations are the results of tools. In an environment without tools, they are its messages after the task.
type MaskObservations struct {
	Base
	cfg MaskConfig
}

// NewMaskObservations checks the options and fills in the defaults.
func NewMaskObservations(c MaskConfig) (*MaskObservations, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("context mask_observations: %w", err)
	}
	c = defaults.Fill(c)
	if c.Trigger == nil {
		c.Trigger = PromptTokens{}
	}
	return &MaskObservations{Trigger: c.Trigger, cfg: c}, nil
}

// Abilities says that masking costs no step, and is also done if the context is almost full.
func (m *MaskObservations) Abilities() Abilities {
	if m == nil {
		return abilitiesOfNil(m)
	}
	m = m.constructed()
	can := m.foldingAbilities()
	can.NoStep = true
	can.Rehearse = m.rehearse
	can.OnlyAppends = is[MaskObservations]
	return can
}

// ShouldCompact reports whether the trigger fires. A literal without one has [PromptTokens].
func (m *MaskObservations) ShouldCompact(rs rollout.State, p policy.Prompt, a Agent) bool {
	return m.constructed().Base.ShouldCompact(rs, p, a)
}

// rehearse refuses a name in KeepTools that no tool has. If the tasks bring their own tools, any name is accepted.
func (m *MaskObservations) rehearse(_ context.Context, rs rollout.State, a Agent) error {
	if can := a.Env().Abilities(); can.RowTools || can.ToolsVary || rs.Tools != nil {
		return nil
	}
	var names []string
	for _, tool := range a.Tools(rs) {
		names = append(names, tool.Name)
	}
	for _, name := range m.cfg.keepTools() {
		if !slices.Contains(names, name) {
			return fmt.Errorf("keep_tools: the model has no tool %q. Its tools are: %s", name, cmp.Or(strings.Join(names, ", "), "none"))
		}
	}
	return nil
}

// Compact replaces the old observations with a placeholder. It returns [ErrDeclined] if that would free too little.
func (m *MaskObservations) Compact(_ context.Context, c Compaction) (Result, error) {
	// The defaults are filled in here, because a user's manager can embed a MaskObservations that no
	// constructor has made.
	m = m.constructed()
	keep := m.cfg.keep()
	old := m.selectOld(&c, keep)
	for m.cfg.Keep == nil && c.Reason == ReasonOverflow && keep > 0 && !c.leavesRoom(maskedAt(c.Messages, old)[c.SeedLen():], len(c.Messages), 0) {
		keep--
		old = m.selectOld(&c, keep)
	}
	if !m.isWorthClearing(&c, old) && !m.mustRelieve(&c) {
		return Result{}, ErrDeclined
	}
	return Result{Messages: maskedAt(c.Messages, old), State: c.State, Effect: effectMasked}, nil
}

func maskedAt(messages []rollout.Message, positions []int) []rollout.Message {
	messages = slices.Clone(messages)
	for _, i := range positions {
		messages[i] = masked(messages[i])
	}
	return messages
}

func masked(m rollout.Message) rollout.Message {
	m.Content = maskedText
	m.Pictures = nil
	m.Masked = true
	return m
}

// selectOld returns the positions of the observations to mask, so that the last keep of them stay.
func (m *MaskObservations) selectOld(c *Compaction, keep int) []int {
	// In an environment with tools, a user message is no observation but a request, which the model must not lose.
	hasTools := c.hasTaskTools()
	var observations []int
	for i := c.SeedLen(); i < len(c.Messages); i++ {
		each := &c.Messages[i]
		if each.Role == rollout.RoleTool && !m.spares(c.Messages[:i+1]) || !hasTools && each.Role == rollout.RoleUser && !each.Summary {
			observations = append(observations, i)
		}
	}
	if c.Reason != ReasonOverflow {
		// Observations are masked in whole batches. The 1 stands for the task, which SWE-agent counts as
		// the first observation.
		keep += (len(observations) + 1) % m.cfg.Batch
	}
	unread := c.afterLastReply()
	old := observations[:max(0, len(observations)-keep)]
	var request []int
	if !hasTools {
		request = c.openRequest()
	}
	return slices.DeleteFunc(old, func(i int) bool {
		// The notes of a guided fold have the role of a result, and must stay.
		return i >= unread || c.Messages[i].Masked || c.Messages[i].Summary || slices.Contains(request, i)
	})
}

// spares reports whether the last of the given messages is a result of a tool in KeepTools, and so is never masked.
func (m *MaskObservations) spares(messages []rollout.Message) bool {
	tools := m.cfg.keepTools()
	return len(tools) > 0 && slices.Contains(tools, toolOfLast(messages))
}

// toolOfLast returns the name of the tool whose result is the last message. It looks the name up in the call if the
// result lacks it.
func toolOfLast(messages []rollout.Message) string {
	result := messages[len(messages)-1]
	if result.Name != "" {
		return result.Name
	}
	for _, m := range slices.Backward(messages) {
		for _, call := range m.ToolCalls {
			if call.ID == result.ToolCallID {
				return call.Name
			}
		}
		if m.Role == rollout.RoleAssistant {
			break
		}
	}
	return ""
}

// isWorthClearing reports whether masking the given observations frees enough to justify a rewrite, which begins a new
// training sequence.
func (m *MaskObservations) isWorthClearing(c *Compaction, old []int) bool {
	if len(old) == 0 {
		return false
	}
	if c.Reason == ReasonManual || m.firesOtherwise(c) {
		return true
	}
	freed := 0
	tokens := messageTokens(c.Agent)
	for _, i := range old {
		freed += tokens(c.Messages[i]) - tokens(masked(c.Messages[i]))
	}
	if freed <= 0 {
		return false
	}
	// If the prompt stays above the limit after masking, the trigger fires in each turn. Then masking waits until it
	// frees as many tokens as the trigger's limit.
	limits := m.tokenLimits(c.Agent)
	return c.Reason == ReasonOverflow || c.Prompt.Len()-freed <= limits.target || freed >= limits.trigger
}
