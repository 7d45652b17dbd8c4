// Package remote plays environments that run in another program and are reached through
// a protocol. The packages openenv, mcp and nemogym speak the protocols; this package has
// what they share: one session per rollout, a limit for open sessions, tools with the
// rules of [env.ToolEnv], and branches by replay.
//
// Invariants:
//
//  1. Each rollout has its own session. It is closed exactly once.
//  2. At most [Config].Sessions sessions are open. A rollout that needs one waits for it. It
//     holds no other session meanwhile, so the rollouts cannot wait for each other forever.
//  3. A server without a free session is no failure: the rollout waits and asks again.
//  4. Every error says who caused it (docs/guides/operation.md). The job waits for a server that is gone.
//  5. A failure of the server or the connection is an [Error], never a reward.
//  6. A call that reaches its time limit is a mistake of the model if the server answers a ping.
//     Otherwise it is a failure of the server. So it is at the safety limit, if calls of other tasks hang too.
//  7. A reward that is not a finite number is no reward.
//
// A protocol returns a [Session] of functions:
//
//	e := remote.New(remote.Protocol{
//		Name: "shop",
//		Probe: func(ctx context.Context) (env.Abilities, error) { return env.Abilities{Tools: tools}, nil },
//		Open: func(ctx context.Context, task rollout.Task) (*remote.Session, error) {
//			return &remote.Session{Messages: task.Messages, Tools: tools, Call: call, Close: shut}, nil
//		},
//	}, config)
//
// The package does not start servers. In a session it does not send a request twice, because
// the server may have acted on the first one: the job plays the whole rollout again.
package remote
