// Package parser reads finished replies. It finds the tool calls, the text and the
// reasoning in a reply, and says what is wrong with a call that cannot be read. Each
// format of tool calls is called a dialect.
//
// An agent finds the dialect in the model's chat template, so most programs name none. To
// read a reply yourself:
//
//	got := parser.Hermes().Parse(parser.Finished(text, "<|im_end|>"))
//	switch a := got.Action.(type) {
//	case rollout.Calls: // run a.Calls
//	case rollout.Text: // an answer
//	case rollout.Invalid: // tell the model a.Feedback
//	}
//
// [Named] returns one of the [Dialects], and [Detect] finds the one that a chat template writes.
// If none fits, it reads the model's response template. That template, and not invariants 5, 7 and 9 to 12, then says
// where reasoning, content and values are.
// [Accept] tolerates certain mistakes, and [WithReasoning] sets the markers of reasoning.
// Give the result to [focus/agent.Config].Parser.
//
// # Invariants
//
//  1. A reply with a call that cannot be parsed runs no call at all. Parsing stops at the
//     first mistake.
//  2. Calls run only if generation ended by a stop id. If a reply was cut at its limit or
//     aborted, even its complete calls do not run, because more could have followed.
//  3. The stop token is not content. It is removed by its id before parsing, unless its text
//     is a marker of the dialect, such as the end of a call.
//  4. Dialects are parsed from text, not from token ids. A marker inside a string has the
//     same id as a real marker, and only the grammar tells them apart.
//  5. In dialects with tags, a value ends at the first closing tag that is followed by
//     something the grammar allows. So a value may contain its own closing tag.
//  6. JSON is parsed strictly by RFC 8259: no NaN, raw control characters, trailing commas,
//     comments or leading zeros. Duplicate keys, half surrogate pairs, invalid UTF-8 and
//     more than 100 levels are also refused. Numbers and the order of keys stay as written.
//  7. A JSON value is never converted to another type. A value that is written as plain text
//     gets the type in the tool's schema, and stays text if it does not fit that type.
//  8. A call object has a name, and may have either arguments or parameters. These are an
//     object, null, or a string that contains an object.
//  9. In dialects with markers, a call of an unknown tool is still a call, and the
//     environment answers it. In dialects without markers it is text.
//  10. Reasoning is separated first. It is the block at the very start, or everything up to
//     the closing marker if the prompt opened the block. A call inside reasoning does not
//     count. If the reasoning never closes, such a call is malformed.
//  11. A marker of the dialect in a wrong place is a failed call. So is the first part of an
//     opening marker at the end of a reply.
//  12. Content is the text around the calls. Each part is trimmed, and newlines join the
//     parts. If its first line is indented, or with [Reply.KeepBlanks], the parts lose only
//     the line breaks next to reasoning or a call. Content is for tools and people; training
//     uses the sampled ids.
//  13. If the dialect writes call ids, the model's own ids are kept. Other calls get call_0,
//     call_1 and so on, without ids that the model used itself.
//  14. The result depends only on the text, not on how it was split into ids or into segments
//     ([Reply.Before]). Only spans depend on the ids.
//  15. Each call that the model tried to make is kept as an attempt, with its status, the
//     reason why it failed and its span of sampled ids.
//
// # A failed reply
//
// The action of a failed reply is [rollout.Invalid], with a sentence that tells the model
// what was wrong. The message has no tool calls, because nothing will answer them. Its
// content is the unchanged text after the reasoning, so the model can see its mistake in
// the history. Complete calls before the mistake are in the attempts. A block with a
// mistake is one attempt, even if it has several calls.
//
// # Leniencies
//
// [Accept] returns a parser that tolerates certain mistakes. By default none is
// tolerated. A leniency is tried only if the reply is malformed without it and ended by a
// stop id. So it never changes the result of a correct reply, and a cut reply never runs.
// Each call that ran only because of a leniency names it in [rollout.Attempt]. With
// [CompleteCalls] the failed block is listed as an attempt and is not part of the
// message.
//
// # Call ids and the conversation
//
// A parser sees one reply and keeps no state, so each turn has a call_0. Within a turn
// the id connects a result with its call. Across turns the order of messages does, and
// most chat templates use only that. For templates that use ids, package render numbers
// the calls of the whole conversation.
//
// # What the package does not do
//
// It does not check whether a tool exists or whether arguments fit its schema; the
// environment does. It does not parse replies while they are generated.
package parser
