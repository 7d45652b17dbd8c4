// Package secret keeps the passwords and keys of a job out of its run, its logs and the terminal.
//
// Invariants:
//
//  1. A secret is found by where it stands: before the @ of a URL, or after a name such as api_key,
//     in a mapping, a query, a header or a command line.
//  2. [Redact] returns a job without secrets byte for byte, so the job keeps its run id.
//  3. A redacted job does not change when it is redacted again.
//
// Example:
//
//	stored, found := secret.Redact(job)
//	ctx = secret.With(ctx, found.Values...)
//	detail := secret.Of(ctx).Scrub(err.Error())
//
// The names key, token, secret and auth can also mean a column or a word of a game. Their value is
// kept if it has fewer than 6 characters, or is a path, a marker or a few words; under key, also if
// it looks like the name of a column.
//
// The package does not change prompts, results of tools or replies: rows say what the model saw.
package secret

// Mask stands in the place of a secret.
const Mask = "***"
