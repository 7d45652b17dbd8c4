package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
)

// cell is one case of the matrix: a simulated job on some simulated servers. It is written as words, such as "job=real
// gpus=4".
type cell struct {
	text string
	setting
	// The remaining fields say what focus knows about the servers and the tasks. They change nothing for the plain
	// loop.
	told              float64
	hits              string
	hidden, connector bool
	epoch             int
	// openEnded says that the job sets no agent.max_tokens.
	openEnded bool
}

// setting is the part of a cell on which the time of the plain loop depends.
type setting struct {
	job, tools              string
	slower                  float64
	gpus, tasks             int
	cache, offload          float64
	scatter                 int
	batch, staleness, train int
	drafts                  int
	accept, draftCost       float64
	loops                   float64
	repeated                int
	// seed is the first of the seeds with which the cell is simulated.
	seed uint64
}

// words returns the flags that parse a cell's words, such as gpus=4, into c.
func (c *cell) words() *flag.FlagSet {
	f := flag.NewFlagSet("cell", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVar(&c.job, "job", "agent", "one of "+strings.Join(jobNames(), ", "))
	f.IntVar(&c.tasks, "tasks", 0, "tasks of 8 rollouts; 0 is the job's number for each GPU, on at most 4 GPUs")
	f.StringVar(&c.tools, "tools", "", "times of tools in place of the job's: calls, gaps or quick")
	f.Float64Var(&c.slower, "slower", 1, "factor for the times of tools")
	f.IntVar(&c.batch, "batch", 0, "groups in a batch of the job async; 0 is 4 for each GPU, on at most 4 GPUs")
	f.IntVar(&c.staleness, "staleness", 2, "updates by which a group of the job async may be behind")
	f.IntVar(&c.train, "train", 60, "seconds of a step of its trainer")
	f.IntVar(&c.epoch, "epoch", 1, "the epoch that is measured")
	f.IntVar(&c.gpus, "gpus", 2, "GPUs; each is a server, or a rank that a request can name")
	f.Float64Var(&c.cache, "cache", 1, "size of each cache, in multiples of 350,000 tokens")
	f.Float64Var(&c.offload, "offload", 0, "size of a second cache in CPU memory, in multiples of the first")
	f.IntVar(&c.drafts, "drafts", 0, "drafted tokens in each step of speculative decoding")
	f.Float64Var(&c.accept, "accept", 0, "probability that a drafted token is accepted")
	f.Float64Var(&c.draftCost, "draftcost", 0, "share that drafting adds to a step")
	f.BoolVar(&c.hidden, "hidden", false, "the server does not show that it offloads")
	f.BoolVar(&c.connector, "connector", false, "only the server's counters show that it offloads, and not its flags")
	f.Float64Var(&c.loops, "loops", 0, "share of the replies that repeat themselves where they would have ended")
	f.IntVar(&c.repeated, "repeated", 0, "agent.max_repeated_tokens; the plain loop ends such a reply at that very token")
	f.IntVar(&c.scatter, "scatter", 1, "GPUs behind one address that take turns; a request cannot name one")
	f.Float64Var(&c.told, "told", 1, "size that a server tells, in multiples of the true one; 0 is none")
	f.BoolVar(&c.openEnded, "open", false, "the job sets no agent.max_tokens, so a reply may fill the context")
	f.StringVar(&c.hits, "hits", "counters", "where a server shows its hits: counters, replies or none")
	return f
}

func parseCell(text string) (c cell, err error) {
	f := c.words()
	c.text = text
	for word := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(word, "=")
		if err := f.Set(key, value); err != nil {
			return c, fmt.Errorf("%s: %w; see -help", word, err)
		}
	}
	_, known := shapes()[c.job]
	switch {
	case !known:
		return c, fmt.Errorf("job=%s: use one of %s", c.job, strings.Join(jobNames(), ", "))
	case c.tools != "" && toolTimes()[c.tools] == nil:
		return c, fmt.Errorf("tools=%s: use calls, gaps or quick", c.tools)
	case !slices.Contains([]string{"counters", "replies", "none"}, c.hits):
		return c, fmt.Errorf("hits=%s: use counters, replies or none", c.hits)
	case min(c.gpus, c.scatter, c.epoch) < 1 || c.cache <= 0:
		return c, errors.New("gpus, scatter, epoch and cache must be positive")
	case min(c.tasks, c.batch, c.staleness, c.train, c.repeated) < 0 || min(c.slower, c.offload, c.told, c.loops) < 0:
		return c, errors.New("tasks, batch, staleness, train, slower, offload, told, loops and repeated must not be negative")
	case c.gpus%c.scatter != 0:
		return c, errors.New("gpus must be a multiple of scatter")
	}
	return c, nil
}

// name returns the setting as words such as "job=real gpus=4", without the words that have their default.
func (s setting) name() string {
	var c cell
	f := c.words()
	c.setting = s
	words := []string{"job=" + s.job}
	f.VisitAll(func(w *flag.Flag) {
		if value := w.Value.String(); w.Name != "job" && value != w.DefValue {
			words = append(words, w.Name+"="+value)
		}
	})
	return strings.Join(words, " ")
}

// matrixServers returns the columns of the matrix. Its rows are the jobs.
func matrixServers() []string {
	return []string{
		"gpus=1", "gpus=2", "gpus=4", "gpus=16", "cache=0.4", "cache=4", "scatter=2 hits=replies",
		"offload=2", "offload=16 connector=true", "offload=16 hidden=true", "told=0", "told=0.5", "told=1.5",
	}
}
