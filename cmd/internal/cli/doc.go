// Package cli has the commands of focus: their flags, their help, and what they print.
//
// main.go lists the commands. The names of a command's files begin with its name.
//
//  1. A command marks each error with an exit code. An error without one comes from the flag parser.
//  2. All that a command prints passes through [Output].
//
// The packages beside this one do the work. The tests of whole jobs are in e2e/jobs.
package cli
