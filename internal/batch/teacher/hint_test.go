package teacher

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/policy"
	"focus/rollout"
)

// toolsLast writes the tools before the last message of the user, so a message looks different once another follows.
func toolsLast(messages []rollout.Message, _ []rollout.ToolSchema) string {
	messages = slices.Clone(messages)
	for i, m := range slices.Backward(messages) {
		if m.Role == rollout.RoleUser {
			messages[i].Content = "[tools]" + m.Content
			break
		}
	}
	return plain(messages, nil)
}

// counting begins with the number of messages, so only the messages of the prompt give its first ids.
func counting(messages []rollout.Message, _ []rollout.ToolSchema) string {
	return fmt.Sprint(len(messages), plain(messages, nil))
}

// hideUsers does not write what users say.
func hideUsers(messages []rollout.Message, _ []rollout.ToolSchema) string {
	return plain(slices.DeleteFunc(slices.Clone(messages), func(m rollout.Message) bool { return m.Role == rollout.RoleUser }), nil)
}

// messagesOf returns the column messages for pairs of a role and a text, and the reply A.
func messagesOf(pairs ...string) string {
	text := "["
	for pair := range slices.Chunk(pairs, 2) {
		text += fmt.Sprintf(`{"role": %q, "content": %q}, `, pair[0], pair[1])
	}
	return text + `{"role": "assistant", "content": "A"}]`
}

func TestWhereTheHintStands(t *testing.T) {
	q := []rollout.Message{rollout.User("Q")}
	examples := []rollout.Message{rollout.User("Q"), rollout.Assistant("E"), rollout.User("Q")}
	for _, c := range []struct {
		name     string
		task     []rollout.Message
		template template
		// These describe the row.
		messages, tools, agent string
		fold                   bool
		prompt                 string
		// want is the prompt that the teacher reads. If it is empty, the row is refused.
		want string
	}{{
		name: "after the task", task: q, messages: messagesOf("system", "S", "user", "Q"),
		prompt: "<system>S|<user>Q|<assistant>", want: "<system>S|<user>Q\n\nHINT|<assistant>",
	}, {
		name: "the row has no messages", task: q,
		prompt: "<user>Q|<assistant>", want: "<user>Q\n\nHINT|<assistant>",
	}, {
		name: "not after an example with the same text", task: examples, messages: messagesOf("user", "Q", "assistant", "E", "user", "Q"),
		prompt: "<user>Q|<assistant>E|<user>Q|<assistant>", want: "<user>Q|<assistant>E|<user>Q\n\nHINT|<assistant>",
	}, {
		name: "not after an observation that repeats the task", task: q, messages: messagesOf("user", "Q", "assistant", "G", "user", "Q again"),
		prompt: "<user>Q|<assistant>G|<user>Q again|<assistant>", want: "<user>Q\n\nHINT|<assistant>G|<user>Q again|<assistant>",
	}, {
		name: "a program says something first, and trims the task",
		task: []rollout.Message{{Role: rollout.RoleSystem, Content: "S"}, rollout.User(" Q\n")}, messages: messagesOf("user", "cwd", "user", "do Q!", "user", "now"),
		prompt: "<user>cwd|<user>do Q!|<user>now|<assistant>", want: "<user>cwd|<user>do Q!\n\nHINT|<user>now|<assistant>",
	}, {
		name: "the environment writes the prompt", messages: messagesOf("user", "X", "assistant", "G", "user", "Y"),
		prompt: "<user>X|<assistant>G|<user>Y|<assistant>", want: "<user>X\n\nHINT|<assistant>G|<user>Y|<assistant>",
	}, {
		name: "the task has other words", task: q, messages: messagesOf("user", "X", "assistant", "G", "user", "Y"),
		prompt: "<user>X|<assistant>G|<user>Y|<assistant>", want: "<user>X\n\nHINT|<assistant>G|<user>Y|<assistant>",
	}, {
		name: "the examples are left out", task: examples, messages: messagesOf("user", "Q"),
		prompt: "<user>Q|<assistant>", want: "<user>Q\n\nHINT|<assistant>",
	}, {
		name: "an example was sampled with other ids than its text has", task: examples, messages: messagesOf("user", "Q", "assistant", "E", "user", "Q"),
		prompt: "<user>Q|<assistant>e|<user>Q|<assistant>", want: "<user>Q\n\nHINT|<assistant>e|<user>Q|<assistant>",
	}, {
		name: "tools and calls come before the task", task: q,
		tools: `[{"type": "function", "function": {"name": "f", "description": "d", "parameters": {}}}]`,
		messages: `[{"role": "assistant", "reasoning_content": "R", "tool_calls": [{"id": "1", "function": {"name": "f", "arguments": {"x":2}}}]},
			{"role": "tool", "tool_call_id": "1", "name": "f", "content": "3"}, {"role": "user", "content": "Q"}]`,
		prompt: `[f d {}]<assistant>R(1 f {"x":2})|<tool>1f3|<user>Q|<assistant>`,
		want:   `[f d {}]<assistant>R(1 f {"x":2})|<tool>1f3|<user>Q` + "\n\nHINT|<assistant>",
	}, {
		name: "the template changes a message if more follow", task: q, template: toolsLast,
		messages: messagesOf("user", "Q", "assistant", "G", "user", "Y"),
		prompt:   "<user>Q|<assistant>G|<user>[tools]Y|<assistant>", want: "<user>Q\n\nHINT|<assistant>G|<user>[tools]Y|<assistant>",
	}, {
		name: "the same, and the messages end with the user's", task: q, template: toolsLast,
		messages: `[{"role": "user", "content": "Q"}, {"role": "user", "content": "Y"}]`,
		prompt:   "<user>Q|<user>[tools]Y|<assistant>", want: "<user>Q\n\nHINT|<user>[tools]Y|<assistant>",
	}, {
		name: "the template changes a message that is followed by a reply only", task: q, template: toolsLast, messages: messagesOf("user", "Q"),
		prompt: "<user>[tools]Q|<assistant>", want: "<user>[tools]Q\n\nHINT|<assistant>",
	}, {
		name: "the template depends on where the prompt ends", task: q, template: counting,
		messages: messagesOf("user", "Q", "assistant", "G", "user", "Y"),
		prompt:   "3<user>Q|<assistant>G|<user>Y|<assistant>", want: "3<user>Q\n\nHINT|<assistant>G|<user>Y|<assistant>",
	}, {
		name: "the prompt ends with the task", task: q, prompt: "<user>Q", want: "<user>Q\n\nHINT",
	}, {
		name: "a fold gets none", task: q, fold: true,
		prompt: "<user>Q|<assistant>", want: "<user>Q|<assistant>",
	}, {
		name: "a subagent gets it", task: q, agent: "helper", messages: messagesOf("user", "X"),
		prompt: "<user>X|<assistant>", want: "<user>X\n\nHINT|<assistant>",
	}, {
		name: "a subagent without a user gets none", task: q, agent: "helper", messages: messagesOf("system", "S"),
		prompt: "<system>S|<assistant>", want: "<system>S|<assistant>",
	}, {
		name: "the main agent has no user", task: q, messages: messagesOf("system", "S"), prompt: "<system>S|<assistant>",
	}, {
		name: "the ids are not those of the messages", task: q, agent: "helper", messages: messagesOf("user", "Q"), prompt: "<user>X|<assistant>",
	}, {
		name: "the end of the task was sampled", task: []rollout.Message{rollout.User("QA")}, prompt: "<user>Q",
	}, {
		name: "the template does not write the hint", task: q, template: hideUsers, prompt: "<assistant>",
	}} {
		t.Run(c.name, func(t *testing.T) {
			teacher, server := newTeacher(Keys{Hint: "hint"}, 1)
			if c.template != nil {
				teacher.Prepare = c.template.prepare
			}
			row := rowOf(c.prompt, "A|")
			row.Messages, row.Tools = json.RawMessage(c.messages), json.RawMessage(c.tools)
			row.Agent = c.agent
			if c.fold {
				row.Kind = dataset.KindFold
			}
			task := taskOf(slices.Clone(c.task)...)
			err := teacher.Teach(t.Context(), newLog(t), task, []*dataset.Sample{row})
			require.Equal(t, c.prompt+"A|", decode(row.TokenIDs), "the hint has reached the row")
			require.Equal(t, c.task, task.Messages, "the hint has reached the task")
			if c.want == "" {
				require.ErrorContains(t, err, "no message of the user to which the hint can be added")
				return
			}
			require.NoError(t, err)
			require.Equal(t, []string{c.want + "→A|"}, server.requests)
		})
	}
}

func TestNoRowIsScoredWithoutItsHint(t *testing.T) {
	refuse := func(content string) func(*Teacher) {
		return func(teacher *Teacher) {
			teacher.Prepare = func(task rollout.Task, messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
				if messages[0].Content == content {
					return policy.Prompt{}, errors.New("the template refuses")
				}
				return template(plain).prepare(task, messages, tools)
			}
		}
	}
	for _, c := range []struct {
		name   string
		change func(*Teacher)
	}{
		{"the task lacks the column", func(teacher *Teacher) { teacher.Hint = "other" }},
		{"the template refuses the task", refuse("Q")},
		{"the template refuses the hint", refuse("Q\n\nHINT")},
	} {
		t.Run(c.name, func(t *testing.T) {
			teacher, server := newTeacher(Keys{Hint: "hint"}, 1)
			teacher.Window = 1000
			c.change(teacher)
			rows := []*dataset.Sample{rowOf("<user>Q|<assistant>", "A")}
			_, err := teacher.Unfit(question, rows)
			require.ErrorContains(t, err, "teacher.hint")
			require.ErrorContains(t, teacher.Teach(t.Context(), newLog(t), question, rows), "teacher.hint")
			require.Empty(t, server.requests)
		})
	}
}

func TestAFoldInPlaceIsScoredWithoutTheHint(t *testing.T) {
	const prompt, hinted, between = "<user>q|<assistant>", "<user>q\n\nHINT|<assistant>", "a<user>sum|<assistant>"
	task := taskOf(rollout.User("q"))
	row := rowOf(prompt, between+"n")
	last := row.Len() - 1
	row.Info.Turns = []dataset.TurnInfo{{At: len(prompt), N: 1}, {At: last, N: 1, Fold: &dataset.FoldInfo{}}}
	rows := []*dataset.Sample{row}
	teacher, _ := newTeacher(Keys{Hint: "hint"}, 0)

	require.NoError(t, teacher.Teach(t.Context(), newLog(t), task, rows))
	want := make([]float32, row.Len())
	want[len(prompt)] = logprobOf(hinted + "a")
	want[last] = logprobOf(prompt + between + "n")
	require.Equal(t, want, column(row, rollout.ArrayTeacherLogprobs).Floats())

	// No request has both the hint and the notes.
	for window, tooLong := range map[int]bool{row.Len(): true, row.Len() + 1: false} {
		teacher.Window = window
		unfit, err := teacher.Unfit(task, rows)
		require.NoError(t, err)
		require.Equal(t, tooLong, unfit[row.RolloutID], "window %d", window)
	}
}
