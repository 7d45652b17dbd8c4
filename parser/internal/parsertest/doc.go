// Package parsertest is the conformance suite for parsers. It checks what must be true of
// every dialect.
//
// # What is checked
//
//  1. There is a result for every input: each sample, its first parts, and samples with changed
//     bytes. Nothing panics, and the same input always has the same result.
//  2. The result does not depend on how the text was split into ids or into segments.
//  3. Spans are in the sampled ids, in order, and do not overlap.
//  4. Status, action, message and attempts agree. A reply with status ok has calls with
//     different ids, and the arguments of each are a JSON object. Any other reply runs nothing
//     and has a short explanation for the model.
//  5. No call runs if the reply was cut at its limit or aborted.
//  6. The first part of a reply runs no call that the whole reply does not have.
//  7. The stop token does not change the result.
//  8. A call runs beside a failed one only if [parser.CompleteCalls] is accepted.
//
// The suite does not check what a reply means. Each sample has the expected status, and
// each dialect has its own tests.
package parsertest
