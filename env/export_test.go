package env

const (
	CauseBudgetSpent  = causeBudgetSpent
	CauseFull         = causeFull
	CauseNoCall       = causeNoCall
	CauseTooManyCalls = causeTooManyCalls
	CauseToolPanic    = causeToolPanic
	CauseToolStuck    = causeToolStuck
)
