package contexts_test

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy/scripted"
	"focus/rollout"
)

// talk plays a conversation of so many steps, in which the user always says "Go on.".
func talk(model scripted.Script, manager contexts.Manager, steps int) rollout.State {
	user, err := env.NewToolEnv(env.ToolConfig[int]{
		Name: "talk",
		Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) {
			return 0, []rollout.Message{rollout.User("Say something.")}, nil
		},
		Nudge: "Go on.",
	})
	if err != nil {
		panic(err)
	}
	a, err := agent.New(agent.Config{Policy: scripted.New(model), Env: user, Context: manager, MaxSteps: steps, FinalAnswer: new(false)})
	if err != nil {
		panic(err)
	}
	path, err := a.Play(context.Background(), agent.Expansion{Branch: "0"})
	if err != nil {
		panic(err)
	}
	return path[0].State
}

func printConversation(s rollout.State) {
	for _, m := range s.Messages.All() {
		fmt.Printf("%s: %s\n", m.Role, m.Whole().Content)
	}
}

// Recent keeps the task and the last two messages.
type Recent struct{ contexts.Base }

func (Recent) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	from := max(c.SeedLen(), len(c.Messages)-2)
	return contexts.Result{Messages: slices.Concat(c.Seed, c.Messages[from:])}, nil
}

// Your own manager embeds Base and defines only what it does differently. Its compaction costs one of the five steps.
func Example() {
	manager := Recent{contexts.Base{Trigger: contexts.Turns{Every: 3}}}
	printConversation(talk(scripted.Say("one", "two", "three", "four"), manager, 5))
	// Output:
	// user: Say something.
	// assistant: three
	// user: Go on.
	// assistant: four
	// user: Go on.
}

// Notes replaces all after the task by what the policy writes about it.
type Notes struct{ contexts.Base }

func (Notes) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	turn, err := c.AskOne(ctx, contexts.Question{
		Messages: append(c.Messages, rollout.User("Write your notes.")),
		Begin:    "I said",
		Stop:     []string{"."},
	})
	if err != nil {
		return contexts.Result{}, err
	}
	fmt.Printf("%d sampled tokens have logprobs\n", len(turn.Logprobs))
	return contexts.Result{Messages: append(c.Seed, rollout.User(turn.Reply.Content))}, nil
}

// The reply to a question is trained, except for its given beginning.
func ExampleCompaction_AskOne() {
	model := scripted.Say("one", "two", " 1 and 2. Then", "three")
	s := talk(model, Notes{contexts.Base{Trigger: contexts.Turns{Every: 2}}}, 4)
	printConversation(s)
	fmt.Println("fold turns:", s.Tagged(rollout.TagFold))
	// Output:
	// 9 sampled tokens have logprobs
	// user: Say something.
	// user: I said 1 and 2.
	// assistant: three
	// user: Go on.
	// fold turns: 1
}

// Doubt begins the next reply with a given word.
type Doubt struct{ contexts.Base }

func (Doubt) Compact(context.Context, contexts.Compaction) (contexts.Result, error) {
	return contexts.Result{Unchanged: true, Writes: []contexts.Write{{Text: "Wait, "}}}, nil
}

// Written text is a part of the reply, but it is not sampled. WithoutStep lets the manager act before the last step too.
func ExampleWrite() {
	manager := contexts.WithoutStep(Doubt{contexts.Base{Trigger: contexts.Turns{Every: 1}}})
	s := talk(scripted.Say("one", "two"), manager, 2)
	fmt.Println(s.Last().Reply.Content)
	fmt.Println(string(scripted.Bytes{}.AppendBytes(nil, s.Last().Sampled())))
	// Output:
	// Wait, two
	// two<|im_end|>
}

// spell is a model that says "abcdefgh" in each reply, and goes on where it was cut.
func spell(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	prompt := c.Text()
	said := prompt[strings.LastIndex(prompt, "\n")+1:]
	return scripted.Encode("abcdefgh<|im_end|>"[len(said):]), nil
}

// Each segment is a turn at which a search can branch. Together they are one reply.
func ExampleSegments() {
	s := talk(spell, contexts.Segments{Tokens: 4}, 3)
	for turn := range s.Turns() {
		fmt.Println(string(scripted.Bytes{}.AppendBytes(nil, turn.Sampled())))
	}
	fmt.Println(s.Messages.At(1).Whole().Content)
	// Output:
	// abcd
	// efgh
	// <|im_end|>
	// abcdefgh
}

// The policy writes notes, which take the place of the older messages.
func ExampleNewSummarize() {
	manager, err := contexts.NewSummarize(contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 2}, IncludeFoldedGuidance: new(false)})
	if err != nil {
		panic(err)
	}
	printConversation(talk(scripted.Say("one", "two", "I said 1 and 2.", "three"), manager, 4))
	// Output:
	// user: Say something.
	// user: I said 1 and 2.
	// assistant: three
	// user: Go on.
}

// Before each reply, the managers of a list act in order.
func ExampleCombine() {
	eachTurn := contexts.Base{Trigger: contexts.Turns{Every: 1}}
	manager, err := contexts.Combine(Recent{eachTurn}, Doubt{eachTurn})
	if err != nil {
		panic(err)
	}
	printConversation(talk(scripted.Say("one", "two", "three"), contexts.WithoutStep(manager), 3))
	// Output:
	// user: Say something.
	// assistant: Wait, two
	// user: Go on.
	// assistant: Wait, three
	// user: Go on.
}
