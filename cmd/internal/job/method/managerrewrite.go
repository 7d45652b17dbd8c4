package method

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/agent"
	contexts "focus/context"
	"focus/internal/turn/content"
	"focus/internal/turn/giventext"
	"focus/internal/turn/pairing"
	"focus/internal/turn/picture"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// item is one message of a conversation that Python sends. It is an unchanged message, given by its position At in the
// conversation or Seed in the task's first messages, or a New message, or the IDs of the unfinished reply.
type item struct {
	At, Seed *int
	New      *chatMessage[[]content.Part]
	// Equal says that the message only has the same content as the message at At, and may be a copy of another one.
	Equal bool
	// Edits is the position of the message that New was made from, if that is known.
	Edits *int
	// IDs is the content of the unfinished reply, as a list of token ids and of texts that focus must tokenize.
	IDs []any
}

// conversation is a list of [item] values, turned into focus's own messages. openIDs has the tokens of the unfinished
// reply, or is nil if no item gave them.
type conversation struct {
	messages []rollout.Message
	openIDs  []rollout.TokenID
	// edited says that the user's code has changed a message, and added that it has written a new one.
	edited, added bool
	// ofBuiltIn is the result of a built-in manager if the user's code has returned its messages unchanged, and else nil.
	ofBuiltIn *contexts.Result
}

// rewrite checks the conversation that the user's code has returned at line. It stores the conversation in the field
// rewritten if it differs from the current one.
func (v *managerCall) rewrite(items []item, line string) error {
	c := v.c
	if v.input.Tool != nil {
		// The reply that calls the tool stays the last message, whatever the tool has removed, because the tool's
		// result comes next.
		last := len(v.live()) - 1
		items = slices.DeleteFunc(items, func(it item) bool { return it.At != nil && *it.At == last })
		if n := len(items) - 1; n >= 0 && items[n].New != nil && len(items[n].New.ToolCalls) > 0 {
			items = items[:n] // drop an edited copy of the calling reply, or its calls would be there twice
		}
		items = append(items, item{At: &last})
	}
	if err := v.checkSize(items); err != nil {
		return v.badValueAt(line, err)
	}
	next, err := v.read(items)
	if err != nil {
		return v.badValueAt(line, err)
	}
	if res := v.builtIn.resultWith(next.messages); res != nil && next.openIDs == nil {
		// Python sees only texts. The built-in manager's own messages also have the right ids and marks.
		v.rewritten = &conversation{messages: res.Messages, ofBuiltIn: res}
		v.memory.folds++
		return nil
	}
	if v.input.Tool != nil {
		// The tool calls of the last reply have no results yet. Check the rest without that reply, so that a second
		// copy of these calls is not excused too.
		kept, live := next.messages[:len(next.messages)-1], v.live()[:len(v.live())-1]
		if _, err := pairing.Check(kept, slices.Concat(c.Seed, live)); err != nil {
			return v.badValueAt(line, err)
		}
	}
	checked, err := agent.CheckResult(c, contexts.Result{Messages: next.messages, OpenIDs: next.openIDs})
	if errors.Is(err, agent.ErrBadResult) {
		return v.badValueAt(line, err)
	}
	if err != nil {
		return err
	}
	next.messages = checked.Messages
	// A rewrite begins a new training sequence, so an unchanged conversation does not count as one.
	if slices.EqualFunc(next.messages, v.live(), content.Same) && (next.openIDs == nil || slices.Equal(next.openIDs, c.OpenIDs)) {
		if !v.inChain || v.questions == 0 {
			return nil
		}
		next.added = true // in a chain of c.again, notes that equal the previous chunk's still count as notes
	}
	v.rewritten = next
	v.memory.folds++
	return nil
}

// blameRefusal turns a refusal of the chat template into a [badValue] at a line of the user's code. It returns other
// errors unchanged.
func (v *managerCall) blameRefusal(line string, err error) error {
	if _, refused := errors.AsType[*policy.TemplateError](err); refused {
		return v.badValueAt(line, fmt.Errorf("the chat template refuses this conversation: %w", err))
	}
	return err
}

// effect returns one word for how the manager has changed the conversation, such as "summarised" or "dropped".
func (v *managerCall) effect() string {
	switch {
	case v.rewritten.added && v.questions > 0:
		return "summarised"
	case v.rewritten.added:
		return "rewritten"
	case v.rewritten.edited:
		return "edited"
	}
	return "dropped"
}

// resolve turns the items of a question into messages, and checks that tool calls and their results are paired.
func (v *managerCall) resolve(items []item) (*conversation, error) {
	out, err := v.read(items)
	if err != nil {
		return nil, err
	}
	check := pairing.Check
	if v.tree != nil {
		// A search quotes whole rollouts, whose last reply may have a tool call that never ran. Such a call is
		// accepted, because a refusal would let the model make its group fail.
		check = pairing.Mended
	}
	out.messages, err = check(out.messages, slices.Concat(v.c.Seed, v.live()))
	return out, err
}

// read turns the items that Python has sent into focus's own messages.
func (v *managerCall) read(items []item) (out *conversation, err error) {
	out = &conversation{}
	for i, it := range items {
		switch {
		case it.At != nil:
			out.messages = append(out.messages, v.live()[*it.At])
		case it.Seed != nil:
			out.messages = append(out.messages, v.c.Seed[*it.Seed])
		case it.New != nil:
			err = v.appendNew(out, it)
		case i == 0 || i < len(items)-1:
			err = errors.New("has `ids`, which only the last of several messages can have")
		default:
			out.openIDs, err = v.openIDsOf(it.IDs)
		}
		if err != nil {
			return nil, fmt.Errorf("message %d %w", i, err)
		}
	}
	return out, checkOwnResults(items, v.live())
}

// checkOwnResults refuses a conversation in which a tool call is followed by the result of another turn, as in
// messages[:3] + messages[-3:]. It compares positions and not call ids, because a model that writes the ids itself can
// repeat one.
func checkOwnResults(items []item, live []rollout.Message) error {
	for i := 1; i < len(items); i++ {
		call, result := items[i-1], items[i]
		if call.At == nil || result.At == nil || call.Equal || result.Equal || live[*result.At].Role != rollout.RoleTool {
			continue
		}
		calls := live[*call.At].ToolCalls
		if distance := *result.At - *call.At; len(calls) > 0 && (distance < 1 || distance > len(calls)) {
			return pairing.NoResultError(calls[0], i-1)
		}
	}
	return nil
}

// newMessage reads a message that Python has sent in full.
func newMessage(sent *chatMessage[[]content.Part], pictureAt func(url string) (rollout.Picture, error)) (rollout.Message, error) {
	m := rollout.Message{Role: sent.Role, Reasoning: sent.Reasoning, ToolCallID: sent.ToolCallID, Name: sent.Name}
	for _, c := range sent.ToolCalls {
		m.ToolCalls = append(m.ToolCalls, rollout.ToolCall{ID: c.ID, Name: c.Function.Name, Arguments: json.RawMessage(c.Function.Arguments)})
	}
	for _, part := range sent.Content {
		m.Content += part.Text
		if part.ImageURL == nil {
			continue
		}
		p, err := pictureAt(part.ImageURL.URL)
		if err != nil {
			return m, fmt.Errorf("has a picture that cannot be shown: %w", err)
		}
		m = m.WithPicture(p)
	}
	return m, nil
}

func (v *managerCall) appendNew(to *conversation, it item) error {
	m, err := newMessage(it.New, v.pictureAt)
	if err != nil {
		return err
	}
	// Set Summary, because the job's other context managers must not take notes for an observation, nor an observation
	// for notes.
	switch {
	case v.builtIn.isNotes(m):
		m.Summary = true
		to.added = true
	case it.Edits != nil:
		m.Summary = v.live()[*it.Edits].Summary
		to.edited = true
	case m.Role == rollout.RoleTool || m.ToolCalls != nil:
		to.edited = true
	default:
		m.Summary = true
		to.added = true
	}
	to.messages = append(to.messages, m)
	return nil
}

// pictureAt returns the image that a URL from Python names: an image that the rollout has had, or a new one in a data
// URL.
func (v *managerCall) pictureAt(url string) (rollout.Picture, error) {
	if p, ok := pictureIn(&v.c.Rollout, url); ok {
		return p, nil
	}
	for id := 0; v.tree != nil && id < v.tree.Len(); id++ {
		if p, ok := pictureIn(&v.tree.Node(search.NodeID(id)).State, url); ok {
			return p, nil
		}
	}
	return pictureOfData(url)
}

// pictureOfData decodes the image in a base64 data URL.
func pictureOfData(url string) (rollout.Picture, error) {
	if _, data, ok := strings.Cut(url, ";base64,"); ok && strings.HasPrefix(url, "data:") {
		file, err := picture.DecodeBase64(data)
		if err != nil {
			return rollout.Picture{}, err
		}
		return picture.New(file)
	}
	return rollout.Picture{}, fmt.Errorf("%.80q is neither an image of this rollout nor a data URL", url)
}

func pictureIn(s *rollout.State, url string) (rollout.Picture, bool) {
	for version := s.ContextVersion; version >= 0; version-- {
		messages, _ := s.Conversation(version)
		for _, p := range content.Pictures(messages.From(0)) {
			if pictureScheme+p.SHA256 == url {
				return p, true
			}
		}
	}
	return rollout.Picture{}, false
}

// openIDsOf turns the token ids and texts that a manager has returned into the tokens from which the unfinished reply
// continues.
func (v *managerCall) openIDsOf(pieces []any) ([]rollout.TokenID, error) {
	can := v.c.Agent.Abilities()
	ids := []rollout.TokenID{}
	for _, piece := range pieces {
		if text, ok := piece.(string); ok && can.Encode != nil {
			ids = append(ids, speltOut(&can, can.Encode(text))...)
			continue
		}
		number, ok := piece.(float64)
		id := rollout.TokenID(number)
		if !ok || (can.Bytes == nil || len(can.Bytes(id)) == 0) && !slices.Contains(v.c.OpenIDs, id) {
			return nil, fmt.Errorf("has %v in its `ids`, which is no token of this model", piece)
		}
		ids = append(ids, id)
	}
	switch {
	case v.c.OpenIDs == nil && len(ids) == 0:
		return nil, nil // code that always returns a part of c.open_ids also runs before the reply begins
	case v.c.OpenIDs == nil:
		return nil, errors.New("has `ids`, but no reply is open: return it only if c.open_ids is not empty")
	}
	return ids, nil
}

// speltOut replaces stop tokens and image tokens with ordinary tokens of the same text, so that the ids can stand
// inside a reply.
func speltOut(can *policy.Abilities, ids []rollout.TokenID) []rollout.TokenID {
	return giventext.SpeltOut(ids, slices.Concat(can.StopIDs, can.PictureIDs), can.Bytes, can.Encode)
}
