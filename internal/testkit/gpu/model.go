package gpu

// Block is the number of ids that are cached together by default, as in vLLM.
const Block = 16

// Model describes an engine. Its costs are in seconds.
type Model struct {
	// Cache is the size of the KV cache in ids, and Slots the most requests that run at once.
	Cache, Slots int
	// Offload is the size in ids of a second cache in CPU memory. 0 is none.
	Offload int
	// Block is the number of ids that are cached together. An [Engine] needs 0, which is the constant [Block].
	Block int
	// Step is the cost of each step. Prompt and Sample are the costs of an id that a step computes or samples, and Read
	// is the cost of each id before a sampled one.
	Step, Prompt, Sample, Read float64
	// Attend is the cost of each id before a computed one, and Copy is the cost of copying an id from CPU memory.
	Attend, Copy float64
	// Drafts is the number of drafted ids that a step verifies for each request. Each is accepted with the probability
	// Accept if the one before it was. DraftCost is the share that drafting adds to a step.
	Drafts            int
	Accept, DraftCost float64
	// Speed is the number of simulated seconds in a real one.
	Speed float64
}

// accepted returns the mean number of drafted ids that a request gains in a step.
func (m *Model) accepted() (mean float64) {
	for range m.Drafts {
		mean = m.Accept * (1 + mean)
	}
	return mean
}

// H100 returns a dense model of 8B parameters in bfloat16 on one H100. The costs come from data
// sheets: the bandwidth for the weights, the cache and CPU memory, and the arithmetic for an id.
func H100(speed float64) Model {
	return Model{Cache: 350_000, Slots: 256, Step: 6e-3, Prompt: 35e-6, Sample: 35e-6, Read: 55e-9, Copy: 4e-6, Speed: speed}
}

// Load has the gauges and counters of vLLM.
type Load struct {
	Running, Waiting int
	// Usage is the share of the cache that running requests hold.
	Usage float64
	// Queries and Hits count the prompt ids of each request once, at its first start. Ids from CPU memory are hits.
	Queries, Hits, Preemptions int
	// Computed counts the ids that were computed and not sampled, also those after a preemption.
	Computed int
}
