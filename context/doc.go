// Package contexts decides what the policy sees. A context manager makes each prompt, and shortens the conversation
// when it grows too long. That is a compaction, and one for which the policy writes notes is a fold.
//
// Give a manager to an agent:
//
//	notes, err := contexts.NewSummarize(contexts.SummarizeConfig{MaxPromptTokens: 4096})
//	if err != nil {
//		return err
//	}
//	a, err := agent.New(agent.Config{Policy: pol, Env: e, Context: notes})
//
// [AppendOnly] and [Segments] keep all messages. [KeepRecent], [MaskObservations], [Summarize]
// and [PrefixSummary] compact when their trigger fires, or the context is full. With
// [ContextTools] the model decides. [Combine] makes one manager of several.
//
// The folder is named context and the package contexts, so that it does not hide the
// standard library's context.
//
// # Your own manager
//
// It embeds [Base], and defines only what it does differently:
//
//	type Recent struct{ contexts.Base }
//
//	func (Recent) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
//		from := max(c.SeedLen(), len(c.Messages)-4)
//		return contexts.Result{Messages: slices.Concat(c.Seed, c.Messages[from:])}, nil
//	}
//
//	manager := Recent{contexts.Base{Trigger: contexts.PromptTokens{Max: 4096}}}
//
// All else that it can do is one value, its [Abilities]: defaults for the agent, tools, checks, and the rules by which
// it is called. To change one, define the method Abilities, and begin with the value of what you embed.
//
// Besides changing messages, it can use the policy:
//
//   - [Compaction.AskOne] and [Compaction.Ask] sample a reply to any messages. That reply is trained.
//     Questions that run at the same time need the order [Parallel].
//   - [Compaction.Act] runs the calls of such a reply in the environment, as those of a sub-agent.
//   - [Compaction.Score] returns the logprobs of a given text.
//   - [Result].Writes adds text to a reply. That text is not trained.
//   - [OperationCall.Compaction] lets a context tool ask and act.
//
// Rules for your own manager:
//
//   - To keep data of a branch, return it in [Result].Data, and read it with [rollout.State.ContextData].
//     It forks with the rollout, so never change a value that you have returned.
//   - A result without messages fails its rollout. A job warns of one that has no phrase of the task.
//   - The agent leaves out a tool result whose call you have removed. agent.CheckResult finds the other faults of a result.
//   - Compact is also called when a prompt cannot be sent. To compact as soon as the context is full,
//     or never without the trigger, change WhenTight and WhenFull of its [Abilities].
//   - If you define Prepare, RecordReply or Apply, call that of [Base] in it, which hands over to the
//     next manager of a [List].
//   - [Base.Prepare] continues the ids of the last turn, so it shows no edit from Prepare or RecordReply.
//     To edit a reply in your own Prepare, copy it with its ToolCalls, set Sampled to nil, and pass the
//     messages to the Prepare of the agent's policy.
//
// # A wrapper
//
// A wrapper embeds another manager, also as the interface [Manager], and defines what it does differently. It can also
// hold the manager in a field, and pass on all six methods. This one counts folds:
//
//	type counted struct {
//		contexts.Manager
//		folds *atomic.Int64
//	}
//
//	func (m counted) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
//		m.folds.Add(1)
//		return m.Manager.Compact(ctx, c)
//	}
//
// Rules for a wrapper:
//
//   - One that also embeds [Base] is refused, because it would have the abilities of Base. To call another manager
//     without its rules, such as its cap of penalties, set CallsOthers in the [Abilities].
//   - Each reply that the wrapped manager samples joins the rollout once, whatever result the wrapper returns.
//   - A second call of a built-in Compact has new seeds, so a wrapper can retry. Make such calls one after another.
//   - A wrapped [PrefixSummary] asks for its planned notes only when they are due, because the wrapper may edit the
//     messages first. The rollouts are the same, but they wait for the notes. A wrapper of another manager that
//     plans is refused; see [Abilities].Planner.
//   - A [List] that compacts cannot be wrapped. Wrap its managers.
//
// A [Trigger] is wrapped in the same way.
//
// # Invariants
//
//  1. All rollouts and branches share one manager. It holds no state of any of them;
//     that is in [rollout.State], where [Result].Data keeps a manager's own values.
//  2. A prompt that continues an earlier turn begins with exactly the ids of that turn:
//     its prompt and its reply.
//  3. Only a compaction or a context operation replaces messages. Each of them
//     increases the context version by one.
//  4. A compaction costs one step of the agent, except with [MaskObservations], [WithoutStep] or other [Abilities]. It
//     changes the state of the environment or the workspace only if your own manager does.
//  5. A manager that cannot work with a policy returns an error when the agent is
//     made, not in the middle of a rollout.
//  6. A tool call and its results stay together.
//  7. The policy writes its notes in a short extra rollout, the fold, which the same agent
//     plays in an environment of its own. A fold never compacts. Each of its requests has
//     its own seed. Its turns are kept even if the notes are refused.
//  8. If the notes cannot be used, the policy made a mistake: the rollout ends and keeps
//     its score. If a limit is the cause, it is also marked as truncated. If the server
//     fails, an error is returned.
//  9. Only templates have placeholders. The same text in a conversation is left as it is.
//  10. The conversation in the request of a fold is shortened until the window has room
//     for the notes, with a mark where text is missing. The turns that stay are cut first.
//     After a compaction the prompt is sent, even if the trigger still fires.
//  11. A fold in place continues the ids of the last turn, and runs no tool of the task. If its
//     notes could not have their whole limit, the conversation is retold instead.
//  12. [PromptTokens] does not repeat a fold that freed nothing until another one would make room, or would halve the prompt.
//  13. The managers of a [List] know nothing of each other. Each acts at most once between two
//     replies, unless it sets [Result].Again. None of them sees a reply before its last segment,
//     unless its [Abilities] ask for that.
//  14. A reply that a manager keeps as it is keeps its sampled ids. One that it edits is rendered anew.
//  15. The agent knows a manager only by the methods of [Manager], and a trigger by those of [Trigger]. So a wrapper
//     that embeds or forwards gives the same rollouts as what it wraps.
//  16. No built-in manager removes the open request, which is the user's latest messages; see request.go. Only in an
//     environment without tools can notes replace one that leaves no room. `replace_request` turns the rule off.
//
// The package does not choose where search branches, and it does not play rollouts.
// Packages search and agent do that.
package contexts
