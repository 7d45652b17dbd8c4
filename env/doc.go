// Package env has the environments that answer the model's actions and score them.
//
// Most environments are a few tools and a score. In this one, the state is the correct
// answer from the row of the task:
//
//	add := env.NewTool("add", "Add two numbers.", func(_ context.Context, _ env.Call[string], a struct{ X, Y int }) (string, error) {
//		return strconv.Itoa(a.X + a.Y), nil
//	})
//	sums, err := env.NewToolEnv(env.ToolConfig[string]{
//		Tools: []env.Tool[string]{add},
//		Open: func(_ context.Context, task rollout.Task) (string, []rollout.Message, error) {
//			truth, err := env.TruthOf[string](task)
//			return truth, nil, err // the model sees the prompt of the row
//		},
//		AnswerEnds: true,
//		Answer:     grade, // func(truth, reply string) float64
//		Score:      func(string) float64 { return 0 },
//	})
//
// Set Score too. Without it, a rollout that ends with no answer has no reward, and so it is
// missing from the mean.
//
// Give the environment to [focus/agent.Config], alone or in a [focus/agent/batch.Job]. A tool that
// changes the state or ends the episode returns an [Effect]. For a game in plain text, set
// [ToolConfig].Reply. For tools that differ by task or change in a step, set
// [ToolConfig].Offer. For anything else, implement [Env]. The task families that come with
// focus are subpackages.
//
// # Rules
//
//  1. The same task gives an equal session, and the same first messages and tools.
//  2. A step never changes the state that it gets. It may change the workspace,
//     and a session that is kept elsewhere ([Abilities].Fork). Forks do not see
//     each other's changes.
//  3. A mistake of the policy is reported in the transition: as an observation
//     that the model can react to, or as an end with a stop reason and a score.
//     An error means that the environment broke; the rollout is tried again and
//     gets no score.
//  4. No step follows a transition that is done. The transition of Finish is
//     always done.
//  5. Each call of a turn gets one observation, in call order, even when calls
//     run at the same time. A call that may change something runs alone. A step that ends
//     the episode can leave out its observations.
//  6. A handler gets only arguments that the tool's JSON schema allows, unless
//     it is [Tool].Unchecked. Nothing of an invalid action runs, nor a tool that
//     its turn does not offer.
//  7. Observations are valid UTF-8 and of limited length. The same failure
//     always has the same text.
//  8. A call that panics or takes too long does not change the state. If its
//     handler does not stop and may still write to a workspace, the rollout ends
//     with [rollout.StopTimeLimit] and a score. So it does at the safety limit of a
//     call without a chosen limit, unless calls of other tasks hang too.
//  9. An environment says how its rollouts can branch ([Branching]). Branches do
//     not see each other's changes.
//  10. Every handler has an owner: [ToolEnv.Close] waits for those that did not
//     stop in time.
//
// Package envtest is the test suite that every environment passes.
//
// Other packages read replies (parser), render messages (policy/render) and end
// rollouts that have no steps or tokens left (agent).
package env
