package tally

import (
	"fmt"
	"strings"
)

// OfGateway returns the counts of the gateway in one group by their names, and their sum.
func (t Tally) OfGateway(group CountGroup) (counts map[string]int, total int) {
	for key, n := range t.Gateway {
		if name, ok := group.nameOf(key); ok {
			count(&counts, name, n)
			total += n
		}
	}
	return counts, total
}

// misfitShare is the bound of [Tally.Misfit]: a program may rewrite its history before one turn in so many.
const misfitShare = 4

// Misfit says why many turns of an agent program start a new row: it rewrites its history, or the chat template does.
// It is empty if the program fits.
func (t Tally) Misfit() string {
	turns, all := t.OfGateway(GroupTurns)
	// A single rewrite proves nothing, even in a short run.
	many := func(n int) bool { return n >= 2 && n*misfitShare > all }
	var causes []string
	if n := turns[HistoryChanged] + turns[HistoryMoved]; many(n) {
		causes = append(causes, fmt.Sprintf("the program does not fit: before %d of %d turns it changed the last reply (%d) or the messages before it (%d)",
			n, all, turns[HistoryChanged], turns[HistoryMoved]))
	}
	if n := CountTemplateForks.In(t.Gateway); many(n) {
		causes = append(causes, fmt.Sprintf("the chat template changed earlier messages before %d of %d turns, which `policy.history: keep` prevents", n, all))
	}
	if causes == nil {
		return ""
	}
	return strings.Join(causes, "; ") + ". The training sequences are exact, but each such turn starts a new one; see \"Frameworks\" in `focus help reference/programs`"
}
