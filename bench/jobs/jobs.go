// Package jobs holds the jobs that `focus bench` plays, and the Python programs that play them beside focus.
package jobs

import "embed"

// Files has the job files, the programs and their requirements. The bench adds tasks and a policy.
//
//go:embed *.yaml *.py *.txt
var Files embed.FS
