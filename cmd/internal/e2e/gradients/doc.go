// Package gradients tests what a model learns from the rows of a job. It has only tests.
//
// A tabular policy plays small games through the real engine. The expected sum of weight × advantage × score
// over the Arrow rows is compared with the policy gradient, which follows from the rules of the game alone.
//
//  1. Where the policy is the only source of chance, a job plays every possible tree, so the expectation is exact.
//  2. Other jobs sample their trees with a fixed seed, and a difference counts only beyond five standard errors.
//  3. Each method has the verdict that the table in docs/reference/gradients.md gives it.
//
// This command prints the figures:
//
//	go test -v ./cmd/internal/e2e/gradients
//
// For a new method, add a row to that table and an entry to methods_test.go. The package does not test what a
// trainer does with the rows.
package gradients
