// Package ctxsync has locks whose waits end with a context: [Gate] in place of sync.RWMutex, and [Memo] in place of
// sync.OnceValues.
package ctxsync
