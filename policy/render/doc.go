// Package render turns conversations into prompts of token ids. After a sampled turn it
// adds only the new messages, and leaves the sampled ids as they are.
//
// Invariants:
//
//  1. Sampled ids are never decoded and encoded again. A full prompt contains them as they
//     are, and a bridge begins after them. A bridge is the ids between a reply and the place
//     where the next reply begins.
//  2. A bridge begins at an added token, so it has the same ids as an encoding of the whole
//     text. Its cost does not grow with the conversation.
//  3. If a turn ended without its stop token, the bridge begins with that token. It counts as
//     not sampled.
//  4. With [Safe], text from a message or a tool never becomes a control token. With
//     [HFExact], the ids are those of Hugging Face's tokenizer for the rendered text. [TaskTags] is
//     Safe but for tags such as <think> in the task's own text.
//  5. If the sampled ids are the encoding of their own text, the full prompt is equal to
//     the previous prompt, the sampled ids and the bridge.
//  6. Some templates render earlier replies differently from how they were sampled. The run
//     chooses what happens then ([Keep], [Fork] or [Fail]), and each case is counted.
//  7. Each picture of a conversation has exactly one span in the prompt, or there is an error. A
//     picture that the template would leave out of a system message or a tool result moves to
//     the beginning of the next user message.
//  8. If a prompt has opened the reasoning, the history shows that reasoning after its opening
//     marker, or not at all.
//
// A conversation of two turns:
//
//	chat, err := render.Load("models/tiny", render.Options{})
//	if err != nil {
//		return err
//	}
//	first, err := chat.Prepare(messages, tools)
//	…                                    // generate, parse, run tools
//	turn.Covers = len(messages) + 1      // the reply is in turn.Context
//	messages = append(messages, reply, observation)
//	next, err := chat.Continue(turn, messages, tools)
//	next.Tokens.HasPrefix(turn.Context)  // true
//
// [Template] renders with a model's own chat template. [ChatML] is written in Go. It
// gives the same ids as the template of the embedded model, but faster. To make a bridge,
// a Template renders a short conversation with the same kinds of messages. If the
// template numbers its calls, it renders the whole conversation.
package render
