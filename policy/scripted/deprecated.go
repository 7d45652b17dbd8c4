package scripted

import "focus/policy"

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Use [policy.Abilities.Description].
func (p *Policy) Describe() policy.Description { return p.Abilities().Description }

// Deprecated: Use [policy.Abilities.Window].
func (p *Policy) Window() int { return p.Abilities().Window }

// Deprecated: Use [policy.Abilities.ExactTokens].
func (p *Policy) ExactTokens() {}
