// Package finetune has what focus export asks a chat template. A trainer gives the messages of an example to the
// template as they are, so they must have the form in which the prompts of the run had them.
package finetune

import (
	"encoding/json"
	"errors"

	"focus/rollout"
)

// Template is the chat template of a run. The Template of each policy.Variant of a model's own chat template is one.
// kwargs are the chat_template_kwargs of a task, and may be empty.
type Template interface {
	// MovesText reports whether the system text or the tools move to the last user message, as with Mistral.
	// The earlier replies of a conversation are then shown after other prompts than those that they answered.
	MovesText() bool
	// Begun returns how many ids at the end of a prompt already belong to the reply, as those of a prefill do.
	Begun(prompt []rollout.TokenID, kwargs string) int
	// Fit returns an example as the template must get it.
	Fit(e Example, kwargs string) (Fitted, error)
}

// Example is a conversation that ends with a reply.
type Example struct {
	// Messages have their sampled ids, if the prompts had them. Stored is their JSON in the run.
	Messages []rollout.Message
	Stored   json.RawMessage
	Tools    []rollout.ToolSchema
	// PromptLen is the position of the first target. FirstReply is that of the first reply of the training sequence.
	PromptLen, FirstReply int
}

// Fitted is an example in the form of the prompts.
type Fitted struct {
	// Messages is nil if the stored messages give the same text. JSON has each of them as the template gets it.
	Messages  []rollout.Message
	JSON      []json.RawMessage
	PromptLen int
	// HidesTools says that the template must get no tools, because the messages describe them.
	HidesTools bool
}

// ErrAppended says that the run has appended to a prompt which the chat template would have written anew.
var ErrAppended = errors.New("the chat template moves the system text or the tools to the last user message, and the run has left them where they were")
