// Package foldcheck finds the notes in the log of a rollout, and says which of them are bad.
//
//  1. It reads only the log, so one check serves all context managers and agent programs.
//  2. A reply is notes if package foldnotes has chosen it, or if the rollout ends there as fold_failed.
//  3. Its result goes into counts and warnings, and never into a prompt, a reward or a row.
//
// It does not find notes that are wrong or lack a fact.
package foldcheck
