// Package jobs tests whole jobs with the built-in kinds, from the job file to the rows and what the commands say
// about them. kit_test.go has the functions that most tests use.
//
// The tests share one package, because each further one would link the whole program again.
// A rule of one package is tested in that package.
package jobs
