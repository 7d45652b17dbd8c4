package wire

import (
	"strings"

	"github.com/tidwall/gjson"
)

// This file follows anthropic/lib/threads/_thread_state.py of anthropic 2.25.0, whose tool runner starts a thread by
// default. A request that continues a thread has only the new messages. It takes over the system prompt, the tools and
// the history from the reply that it names.

// thread is what a later request takes over from a request of Messages, apart from its messages.
type thread struct {
	// tools is the JSON of the field tools in the thread's first request.
	tools string
}

// readThread reads the field thread. If the request continues a thread, it puts the tools of that thread into top, as
// if the request had sent them.
func (p *parser) readThread(top fields) {
	switch top["thread"].Get("type").Str {
	case "create":
		p.thread = &thread{tools: strings.Clone(top["tools"].Raw)}
	case "continue":
		p.continueThread(top)
	default:
		if top["thread"].Type != gjson.Null {
			p.refuseField("thread", `must be an object with the type "create" or "continue"`)
		}
	}
}

func (p *parser) continueThread(top fields) {
	id := p.text("previous_message_id", top["thread"].Get("previous_message_id"))
	p.Previous = replyIDOf(id)
	p.thread = p.store.threadOf(p.Previous)
	switch {
	case p.thread == nil:
		p.refuseField("thread", "names %.80q, which is no reply in a thread of this rollout: create a thread with the whole history", id)
	case top["system"].Type != gjson.Null || top["tools"].Type != gjson.Null:
		p.refuseField("thread", "keeps the system prompt and the tools of its first request: leave them out, or create another thread")
	case top["messages"].Get("#").Int() == 0:
		p.refuseField("thread", "is continued without a new message: add one")
	default:
		top["tools"] = gjson.Parse(p.thread.tools)
	}
}

// putThread keeps the thread of a reply.
func (s *Store) putThread(replyID string, t *thread) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.threads == nil {
		s.threads = map[string]*thread{}
	}
	s.threads[replyID] = t
}

// threadOf returns the thread of a reply, or nil.
func (s *Store) threadOf(replyID string) *thread {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.threads[replyID]
}
