// Command focus runs batch rollout jobs for reinforcement learning of LLM
// agents. See package focus/cmd.
package main

import (
	"focus/cmd"
	"focus/cmd/focus/internal/firstgc"
)

func main() {
	firstgc.HandOver()
	cmd.Main(cmd.Builtin())
}
