// Package wiring turns the parts of a job into what the engine plays: a player, a source, an estimator with its
// defaults, and the weight of a tree's root. It also has the checks at the start that need no file.
//
// A job file and a Go program both come through these functions, so the same parts give the same rows. A rule that can
// change a row belongs here, unless it is about something that only a job file can name.
package wiring
