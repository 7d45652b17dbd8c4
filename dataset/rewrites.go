package dataset

import (
	"slices"
	"strings"

	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// RewriteInfo is the effect of one rewrite of the context; see [rollout.Rewrite].
type RewriteInfo struct {
	// Turn is the index in [Info].Turns of the last turn before the new context. It is [NoTurn] if the rollout had
	// not sampled a turn yet.
	Turn   int    `json:"turn"`
	Effect string `json:"effect"`
	// Reason says why the context manager was called. It is empty if the model has made the rewrite with a tool, or if
	// an earlier release has written the run.
	Reason string `json:"reason,omitempty"`
	// Before and After are the lengths of the context in tokens before and after the rewrite, or 0 if they are not
	// known.
	Before int `json:"before"`
	After  int `json:"after"`
	// Notes says that the policy has written notes, and Cut that a limit has ended them.
	Notes        bool `json:"notes,omitempty"`
	Cut          bool `json:"cut,omitempty"`
	FreedNothing bool `json:"freed_nothing,omitempty"`
}

// noteRewrites stores each rewrite of a rollout in the row that has the turn before it.
func noteRewrites(rows []builtRow, end *rollout.State) {
	if end.Rewrites.Len() == 0 || len(rows) == 0 {
		return
	}
	type position struct{ row, turn int }
	positions := map[*rollout.Turn]position{}
	for i, row := range rows {
		for k, t := range row.turns {
			positions[t] = position{i, k}
		}
	}
	log := slices.Collect(end.Turns())
	for number, r := range end.Rewrites.All() {
		at := position{0, NoTurn}
		if sampled := min(r.At-len(end.Given), len(log)); sampled > 0 {
			at = positions[log[sampled-1]]
		}
		v := rows[at.row].volatile()
		v.Rewrites = append(v.Rewrites, RewriteInfo{
			Turn: at.turn, Effect: strings.ToValidUTF8(r.Effect, "\uFFFD"), Reason: r.Reason, Before: r.Before, After: r.After,
			Notes: r.Notes, Cut: r.Cut, FreedNothing: r.Before > 0 && r.FreedNothing() && !foldnotes.InChain(end, number),
		})
	}
}
