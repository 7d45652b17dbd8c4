package gateway

import (
	"cmp"
	"slices"
	"strings"

	"focus/internal/batch/tally"
	"focus/rollout"
)

// orderLog gives each turn its row, and returns the turns in the order in which the rollout stores them. The replayed
// turns come first, in the parent's order. The sampled turns follow row by row, from each branch point to the next.
func (b *rolloutBuilder) orderLog(turns, replayed []*turn, main *turn) []*turn {
	b.points = markBranchPoints(b.sampledRequests(turns))
	sampled := slices.DeleteFunc(slices.Clone(turns), (*turn).isReplayed)
	rows := splitIntoRows(sampled, main)
	tally.CountRows.Add(b.counts, numberRows(replayed, rows))

	// A branch keeps the first turns of its parent, as they are stored. So all turns from before a branch point must
	// stand before it, also the turns of subagents, and the turn at the point must stand before all later ones.
	sampled = slices.Concat(rows...)
	slices.SortStableFunc(sampled, func(x, y *turn) int {
		return cmp.Or(x.pointsSoFar-y.pointsSoFar, boolToInt(y.isBranchPoint)-boolToInt(x.isBranchPoint))
	})
	return slices.Concat(replayed, sampled)
}

// splitIntoRows groups the turns into rows, each of which becomes one training sequence. The rows of the main agent
// come first, and the last of them ends with the turn main.
func splitIntoRows(turns []*turn, main *turn) [][]*turn {
	// Of several choices, the one that the program goes on or ends with comes first, and so extends the row.
	isSpare := func(t *turn) int { return boolToInt(t.req.More > 0 && !t.used && t != main) }
	// This order does not depend on timing, and each turn stands behind its anchor of the same agent. Shorter
	// names come first, so that agent 10 follows agent 9.
	slices.SortFunc(turns, func(a, b *turn) int {
		return cmp.Or(len(a.agent)-len(b.agent), cmp.Compare(a.agent, b.agent), a.depth-b.depth, isSpare(a)-isSpare(b), cmp.Compare(a.id, b.id))
	})
	var rows, unusedRows [][]*turn
	rowEndingWith := map[*turn]int{}
	for _, t := range turns {
		t.Turn.Tag = rollout.TagTask
		if t.isFold {
			t.Turn.Tag = rollout.TagFold
		}
		// A reply that is not trained has a row of its own, which is marked as not valid.
		if !t.isTrained() {
			unusedRows = append(unusedRows, []*turn{t})
			continue
		}
		// A row can only grow at its end. If two requests continue the same reply, as after an undo, one extends
		// the row, and the other starts a new one with that reply as untrained context. The row of main does not
		// grow, because it must end with the reply that rewards read.
		i, anchorEndsRow := rowEndingWith[t.anchor]
		if anchorEndsRow && t.anchor != main && t.extendsAnchor() {
			delete(rowEndingWith, t.anchor)
		} else {
			i = len(rows)
			rows = append(rows, nil)
		}
		rows[i] = append(rows[i], t)
		rowEndingWith[t] = i
	}
	// Readers of the log take the last turn of the main agent for its answer; see [rollout.State.Live].
	if i, ok := rowEndingWith[main]; ok {
		for ; i+1 < len(rows) && rows[i+1][0].agent == ""; i++ {
			rows[i], rows[i+1] = rows[i+1], rows[i]
		}
	}
	// Some trainers read the reward from the last row of a rollout, so that row must be a valid one.
	return slices.Insert(rows, max(0, len(rows)-1), unusedRows...)
}

// extendsAnchor reports whether t can follow its anchor in one row. Both must be of one agent and of one kind, task
// or fold, and the prompt must begin with all ids of the anchor. It does not if the program has dropped a call.
func (t *turn) extendsAnchor() bool {
	return t.anchor.agent == t.agent && t.anchor.req.Name() == t.req.Name() && t.Turn.Extends(t.anchor.Turn)
}

// numberRows gives each turn the number of its row, and returns how many rows the rollout has. A replayed turn
// keeps its number from the parent.
func numberRows(replayed []*turn, rows [][]*turn) int {
	lastOfParentRow := map[int]*turn{}
	nextNumber := 0
	for _, t := range replayed {
		t.row = t.Turn.Conversation.Number
		lastOfParentRow[t.row] = t
		nextNumber = max(nextNumber, t.row+1)
	}
	count := len(lastOfParentRow)
	for _, row := range rows {
		first := row[0]
		anchor := first.anchor
		number := nextNumber
		if anchor != nil && lastOfParentRow[anchor.row] == anchor && first.isTrained() && first.extendsAnchor() {
			// A branch that replays two turns and samples the third has one row of three turns. Only one row
			// can continue a row of the parent.
			number = anchor.row
			delete(lastOfParentRow, number)
		} else {
			nextNumber++
			count++
		}
		for _, t := range row {
			t.row = number
		}
	}
	return count
}

// logEntry returns the turn as the rollout stores it. It adds what is known only when the rollout has ended, such as
// the agent, the row, and whether the turn is a fold.
func (t *turn) logEntry() *rollout.Turn {
	entry := t.Turn
	if t.isReplayed() {
		return entry
	}
	entry.Agent = t.agent
	entry.ContextVersion = t.contextVersion
	entry.Conversation.Number = t.row
	entry.Conversation.Name = t.req.Name()
	entry.Conversation.Unused = string(t.unusedReason)
	// A subagent was still at work if it waited for a reply or for the result of a call. For the main agent, the
	// stop reason of the rollout says that.
	callIsOpen := t.hasCalls() && !t.used && !t.isPassedOver()
	entry.Conversation.Unfinished = t.agent != "" && t.isTrained() && (t.nextCancelled || callIsOpen)
	if t.isFold {
		// A summary is no action in the environment.
		entry.Transition = nil
		entry.Accepted = t.foldAccepted
		entry.Replaced = rollout.Span{End: entry.Covers - 1}
		entry.Issue = cmp.Or(t.foldIssue(), entry.Issue)
	}
	return entry
}

// foldIssue says what is wrong with a summary that the program did not go on with. It may be empty.
func (t *turn) foldIssue() string {
	switch {
	case t.foldAccepted:
		return ""
	case t.Turn.Finish == rollout.FinishLength:
		return "the summary was cut"
	case strings.TrimSpace(t.reply.Text) == "":
		return "the summary is empty"
	}
	return ""
}
