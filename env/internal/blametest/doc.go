// Package blametest is the conformance suite of the rule for who caused an error (package blame).
// Every kind of environment runs [Env], and every kind of reward runs [Reward].
//
// The code under test gets one word and does what it says, as users of its kind would write it:
//
//	ok       answers "fine", or the score 1
//	mistake  reports the error "no such city"
//	outage   fails because its connection to a service is refused
//	import   fails because the package absent_package is missing
//	hang     does not return before it is stopped
//	queue    holds a lock that all calls share for 50 ms, then does the same as ok
//
// [Worker] is such code in Go.
package blametest
