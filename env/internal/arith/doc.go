// Package arith parses and evaluates integer expressions that a model wrote. It
// knows + - * / and parentheses, but no variables, powers or decimals.
//
// Invariants:
//
//  1. Parsing takes linear time and limited memory for any input: length, depth
//     and digits are limited.
//  2. Values are exact rational numbers; nothing is rounded.
//  3. Parse(e.String()) gives e again.
//
// An example:
//
//	e, err := arith.Parse("3*(4+5)-2")
//	v, ok := e.Value() // 25, true
package arith
