// Package kinds fills the registry with what a job file can name: the environments, policies, rewards, context
// managers, strategies and estimators that come with focus.
//
// Each section of a job has a file, with the keys of its kinds and the function that adds a user's kind.
// guesses.go has the advice for a name that is no kind.
//
// The package only connects keys to the library. It knows no flag and runs no job.
package kinds
