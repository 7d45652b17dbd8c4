// Package pyregex matches regular expressions as Python's module regex does with the flag DOTALL. Response
// templates are written for that module.
//
// Go's regexp has no lookahead, and its \w, \s, \d, \b and $ mean something else. regexp2, which the tokenizer
// uses, has lookahead. But it backtracks without a memory, so it takes quadratic time on a reply that repeats a marker.
// Its only guard is a timeout, with which a reward would depend on the machine's load.
//
// # Invariants
//
//  1. A pattern matches as in Python, or [Compile] refuses it and names the feature. Classes of characters follow
//     the Unicode version of Go.
//  2. A [Matcher] remembers each choice that has failed. So all failed tries in one text together take at most the
//     length of the text times the size of the pattern.
//
// Only named groups capture.
package pyregex
