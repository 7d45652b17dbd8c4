// Package wire reads and writes the HTTP APIs that agent programs speak: OpenAI's Chat
// Completions, Completions and Responses, and Anthropic's Messages.
//
// A request of any API becomes one [Request]. Its messages have a canonical form, so that a history
// that a program sends again can be compared with what it was sent:
//
//  1. Blocks of text are joined: with a newline, or with nothing in a reply of the model.
//  2. A developer message is a system message. `system` and `instructions` are the first message.
//     Claude Code's billing line is dropped, because it changes between requests.
//  3. The items of a reply in Responses are one message. A user message with results is tool
//     messages, and then one user message. A reference is the item that it names in the [Store].
//  4. Results are in the order of their calls, because many templates show no ids.
//  5. Each field is followed, harmless, counted in [Request.Ignored], or refused by its name. fieldtables.go has
//     them all, and a field that it does not list is refused.
//  6. A picture in a message that is no reply keeps its place in the text, if the model takes pictures. A session
//     decodes it once, and keeps no base64. An address, the id of a file or a damaged picture is refused.
//  7. A file that a tool has returned becomes a note that it was omitted, and so does its picture if the model reads
//     only text. Any other such file or picture is refused.
//
// A reply is written when it is whole, also as a stream. Every id in it holds [Reply.ID], so a
// message that comes back names its turn in [Message.ReplyID]. Until then an [Answer] keeps the
// connection alive.
//
// The formats follow the types of the Python SDKs openai 3.69.1 and anthropic 2.22.0. The head of each
// file names the modules. What a comment says about a program was seen with Claude Code 2.1.349,
// Codex CLI 0.177.3, or mini-swe-agent 2.4.6 with LiteLLM 1.113.5.
//
//	route := wire.RouteOf(r)
//	if route.ServeWithoutPolicy(w, r, model) {
//		return
//	}
//	body, err := wire.ReadBody(r, limit)
//	…
//	req, err := route.Parse(body, r.Header)
//	if err != nil {
//		route.API.WriteError(w, err)
//		return
//	}
//	answer := req.Hold(w)
//	defer answer.Close()
//	err = answer.Send(generate(req))
//
// The package knows no session, template or token.
package wire
