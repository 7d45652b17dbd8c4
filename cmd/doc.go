// Package cmd is the focus command line; docs/reference/commands.md lists its commands.
// It has the names that a Go program uses. The commands are in internal/cli, the built-in kinds in
// internal/kinds, and what runs a job in internal/run.
//
// [Job] writes a whole run from Go values: an agent, a strategy and an estimator.
//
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
// Exit codes:
//
//	0    done: every group is written and the files are valid
//	1    the run broke, for example because the disk is full; the manifest lists the files
//	     that are valid. Or parse --cases or exactness found a difference
//	2    refused before anything started: arguments, job file, tasks, server, output folder
//	3    gave up because the environment or the server kept failing; the error says whether a resume helps
//	4    verify found problems, or doctor found that the model cannot be used
//	130  stopped by a signal; finished groups are written, and the run can be resumed
package cmd
