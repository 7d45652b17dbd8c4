// Package wording says the keys of a job in the language in which the user has written it. Errors and advice are written
// once, for a job file:
//
//	wording.JobFile.Say("Raise agent.max_steps") // Raise agent.max_steps
//	wording.Python.Say("Raise agent.max_steps")  // Raise agent={"max_steps": …}
//	wording.Go.Say("Raise agent.max_steps")      // Raise Agent.MaxSteps
//
// If a new message of the library names a key, give that key an entry in fields.go.
package wording
