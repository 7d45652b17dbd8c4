// Package cmd runs focus from a Go program. A [Job] writes a whole run from Go values:
//
//	report, err := cmd.Job{
//		Agent:   agent.Config{Policy: model, Env: sums},
//		Search:  search.DefaultTreeGRPO(),
//		Rewards: []reward.Reward{reward.Func("mine", score)},
//		Keys:    "tasks: {count: 100}",
//	}.Run(ctx, "runs/first")
//
// It plays many tasks at once, tries again after failures, logs the replies, and verifies its files.
// [focus/dataset.Read] reads them. A program that needs no Keys compiles far less with [focus/agent/batch].
//
// # A command line with your own kinds
//
// [Main] is the command `focus`; docs/reference/commands.md lists its commands.
// You can build a focus with your own environments, models or strategies: register them
// and call Main. examples/module shows it in a separate module:
//
//	package main
//
//	import "focus/cmd"
//
//	func main() {
//		r := cmd.Builtin()
//		cmd.RegisterEnv(r, "mine", "my environment", func(c mine.Config) (env.Env, error) { return mine.New(c) })
//		cmd.Main(r)
//	}
//
// # Exit codes
//
//	0    done: every group is written and the files are valid
//	1    the run broke, for example because the disk is full; the manifest lists the files
//	     that are valid. Or parse --cases or exactness found a difference
//	2    refused before anything started: arguments, job file, tasks, server, output folder
//	3    gave up because the environment or the server kept failing; the error says whether a resume helps
//	4    verify found problems, or doctor found that the model cannot be used
//	5    the user's reward or environment gave no score; a restart would stop again
//	130  stopped by a signal; finished groups are written, and the run can be resumed
package cmd
