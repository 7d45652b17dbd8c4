// Package summary has the functions that the two summarisers of package contexts share.
// They find where a conversation may be cut, write it as text for the model, and check
// the reply. All of them are pure functions over messages. They call no policy.
package summary
