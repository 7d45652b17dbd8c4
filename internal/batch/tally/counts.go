package tally

import (
	"strings"

	"focus/internal/turn/replytext"
)

// Count is a key of rollout.State.Counts, and so of [Tally].Gateway. Runs store these keys, so they never change.
type Count string

// What the gateway and the player of a program count.
const (
	// CountRows counts rows, and CountRetries the requests that got the reply of an equal one.
	CountRows    Count = "rows"
	CountRetries Count = "retries"
	// CountCancelled counts the replies that were cancelled before their end.
	CountCancelled Count = "cancelled"
	// CountTemplateForks counts the turns before which the chat template has changed earlier messages.
	CountTemplateForks Count = "template_forks"
	// CountRefolds counts the folds that were made again, because a program had changed the history before them.
	CountRefolds Count = "refolds"
	// CountUnknownResults counts the tool results that answer no known call.
	CountUnknownResults Count = "unknown_results"
	// CountSeveralNames counts the rollouts that asked for several model names, which were all trained.
	CountSeveralNames Count = "several_names"
	// UncertainMain counts the rollouts whose main conversation is not certain.
	UncertainMain Count = "unsure"

	// CountReproduced counts the branches that played as their parent, and CountInexact those that saw similar texts.
	CountReproduced Count = "reproduced"
	CountInexact    Count = "inexact"
	// CountBusy counts the turns that are no branch points, because a process lived beside the program.
	CountBusy Count = "busy"

	// These belong to [GroupTokens]. The last two count ids that were sampled and dropped.
	CountTrained   Count = "tokens.trained"
	CountAfterCall Count = "tokens.after_call"
	CountAfterStop Count = replytext.CountAfterStop
)

// In returns the number that counts has under the key.
func (c Count) In(counts map[string]int) int { return counts[string(c)] }

// Add adds n to that number.
func (c Count) Add(counts map[string]int, n int) { counts[string(c)] += n }

// Set replaces that number.
func (c Count) Set(counts map[string]int, n int) { counts[string(c)] = n }

// CountGroup begins the keys that end with a name, such as turns.same.
type CountGroup string

const (
	// GroupTurns counts turns by what the program has done to their history.
	GroupTurns CountGroup = "turns"
	// GroupTokens counts sampled ids. Those that are not trained stand under their rollout.UnusedReason.
	GroupTokens CountGroup = "tokens"
	// GroupModels counts the requests for each model that is not the policy.
	GroupModels CountGroup = "models"
	// GroupRefused counts requests by the reason of their refusal, and GroupIgnored rollouts by what had no effect.
	GroupRefused CountGroup = "refused"
	GroupIgnored CountGroup = "ignored"
	// GroupDropped counts the branches that did not play as their parent, by the reason.
	GroupDropped CountGroup = "dropped"
)

// The names in [GroupTurns] of a program that has changed the last reply, or the messages before it.
const (
	HistoryChanged = "changed"
	HistoryMoved   = "moved"
)

// Of returns the key of a name.
func (g CountGroup) Of(name string) Count { return Count(string(g) + "." + name) }

// Has reports whether a key belongs to the group.
func (g CountGroup) Has(key string) bool {
	_, ok := g.nameOf(key)
	return ok
}

func (g CountGroup) nameOf(key string) (string, bool) { return strings.CutPrefix(key, string(g)+".") }
