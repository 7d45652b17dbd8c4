// Package background measures how much time `background_tokens` of prefix_summary saves:
//
//	go test ./bench/background -run '^$' -bench . -benchtime 1x
//
// The agent, the client and its scheduler are the real ones. The server is fake, and its time is sleep.
package background
