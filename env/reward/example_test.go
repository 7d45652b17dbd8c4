package reward_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"focus/env/reward"
	"focus/rollout"
)

func ExampleNumber() {
	r, err := reward.Number(reward.NumberConfig{})
	if err != nil {
		panic(err)
	}
	task := rollout.Task{Truth: json.RawMessage(`"3 * 6 = 18 dollars\n#### 18"`)}
	for _, reply := range []string{`She makes \boxed{\$18.00} a day.`, "She makes 16 dollars.", "I do not know."} {
		s := r.Score(context.Background(), []reward.Sample{{Task: task, Completion: []rollout.Message{rollout.Assistant(reply)}}})[0]
		fmt.Println(*s.Value, string(s.Extra))
	}
	// Output:
	// 1 {"answer":"$18.00","truth":"18"}
	// 0 {"answer":"16","truth":"18"}
	// 0 {"answer":null,"truth":"18"}
}

func ExampleFunc() {
	right := reward.Func("right", func(_ context.Context, s reward.Sample) (float64, error) {
		n, err := strconv.Atoi(s.Answer())
		if err != nil || strconv.Itoa(n) != s.Truth() {
			return 0, nil // a wrong reply is no error
		}
		return 1, nil
	})
	task := rollout.Task{Truth: []byte(`5`)}
	for _, score := range right.Score(context.Background(), []reward.Sample{
		{Task: task, Completion: []rollout.Message{rollout.Assistant("05")}},
		{Task: task, Completion: []rollout.Message{rollout.Assistant("five")}},
	}) {
		fmt.Println(*score.Value)
	}
	// Output:
	// 1
	// 0
}
