package concurrency

// Resource is a part of the machine that each rollout takes some of.
type Resource string

// The resources that limit the default of run.concurrency.
const (
	Memory    Resource = "memory"
	Processes Resource = "processes"
	OpenFiles Resource = "open files"
)
