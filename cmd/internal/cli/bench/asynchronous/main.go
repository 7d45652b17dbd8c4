// Asynchronous measures focus under an asynchronous trainer. bench/README.md has the results.
//
//	go run ./cmd/internal/cli/bench/asynchronous steps   # the time of a training step, in virtual time
//	go run ./cmd/internal/cli/bench/asynchronous pause   # how long a pause takes to begin, in real time
//
// The job, its session, the policy with its pool and its pause, the log and the rows are the real code. The GPUs are
// those of the fake server, and the trainer only lets time pass.
package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"runtime/debug"

	"focus/cmd/internal/cli/heapgoal"
)

func main() {
	var c stepsConfig
	flag.IntVar(&c.gpus, "gpus", 16, "simulated GPUs, which both sample and train")
	flag.IntVar(&c.groups, "groups", 64, "steps: the groups of a step")
	flag.IntVar(&c.warmup, "warmup", 3, "steps: the first steps, which are not measured")
	flag.IntVar(&c.steps, "steps", 6, "steps: the steps that are measured")
	flag.Uint64Var(&c.seed, "seed", 1, "another seed draws other lengths")
	open := flag.Int("open", 2000, "pause: the open groups")
	flag.Parse()
	var err error
	switch {
	case min(c.gpus, c.groups, c.warmup, c.steps, *open) < 1:
		err = errors.New("-gpus, -groups, -warmup, -steps and -open must be at least 1")
	case flag.NArg() == 1 && flag.Arg(0) == "steps":
		debug.SetGCPercent(300) // CPU time changes no figure in virtual time
		inVirtualTime(func(run bubble) error { return compareSteps(run, c, os.Stdout) })
	case flag.NArg() == 1 && flag.Arg(0) == "pause":
		heapgoal.Start()
		err = timePauses(c.gpus, *open, c.seed, os.Stdout)
	default:
		err = fmt.Errorf("got %q; write the flags, and then steps or pause", flag.Args())
	}
	if err != nil {
		log.Fatal(err)
	}
}
