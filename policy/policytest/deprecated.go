package policytest

import (
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Use the same names of package scripted.
const (
	DefaultWindow = scripted.DefaultWindow
	EndOfText     = scripted.EndOfText
	IMStart       = scripted.IMStart
	IMEnd         = scripted.IMEnd
	Vocab         = scripted.Vocab
)

// Deprecated: Use the same names of package scripted.
type (
	Bytes  = scripted.Bytes
	Call   = scripted.Call
	Script = scripted.Script
)

// Deprecated: Use [scripted.Policy].
type Scripted = scripted.Policy

// Deprecated: Use [scripted.New].
func NewScripted(script Script) *Scripted { return scripted.New(script) }

// Deprecated: Use [scripted.NewWindow].
func NewScriptedWindow(script Script, window int) *Scripted {
	return scripted.NewWindow(script, window)
}

// Deprecated: Use [scripted.NewChat].
func NewChat() *render.Chat { return scripted.NewChat() }

// Deprecated: Use [scripted.Encode].
func Encode(text string) []rollout.TokenID { return scripted.Encode(text) }

// Deprecated: Use [scripted.Logprob].
func Logprob(id rollout.TokenID) float32 { return scripted.Logprob(id) }

// Deprecated: Use [scripted.Replay].
func Replay(replies ...[]rollout.TokenID) Script { return scripted.Replay(replies...) }

// Deprecated: Use [scripted.Say].
func Say(texts ...string) Script { return scripted.Say(texts...) }
