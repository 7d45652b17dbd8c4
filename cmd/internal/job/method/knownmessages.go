package method

import (
	"encoding/json"
	"fmt"
	"slices"

	"focus/internal/turn/content"
	"focus/rollout"
)

// knownMessages restores the sampled token ids and the images of messages that come back from Python, which sees only
// their texts.
type knownMessages struct {
	// unread has the rollouts that Python was shown and whose messages have not been indexed yet.
	unread []*rollout.State
	// replies has, under the [textKey] of a reply, one message for each distinct list of token ids that gave this text.
	replies  map[string][]rollout.Message
	seen     map[*rollout.Turn]bool
	pictures map[string]rollout.Picture
}

// textKey returns a map key that covers everything that Python sees of a message.
func textKey(m rollout.Message) string {
	text, _ := json.Marshal(forPython([]rollout.Message{m})) // a message has only texts, so this cannot fail
	return string(text)
}

func (k *knownMessages) read() {
	if k.seen == nil {
		k.replies = map[string][]rollout.Message{}
		k.seen = map[*rollout.Turn]bool{}
		k.pictures = map[string]rollout.Picture{}
	}
	for _, s := range k.unread {
		e := s.Episode()
		for _, p := range content.Pictures(slices.Concat(e.Prompt, e.Main().Prompt, e.Completion())) {
			k.pictures[pictureScheme+p.SHA256] = p
		}
		for _, r := range e.Replies {
			last := r.Turns[len(r.Turns)-1]
			if k.seen[last] || last.LeavesReplyOpen() {
				continue
			}
			k.seen[last] = true
			key := textKey(r.Message)
			if !slices.ContainsFunc(k.replies[key], func(m rollout.Message) bool { return slices.Equal(m.Sampled, r.Sampled) }) {
				k.replies[key] = append(k.replies[key], r.Message)
			}
		}
	}
	k.unread = nil
}

func (k *knownMessages) pictureAt(url string) (rollout.Picture, error) {
	if p, ok := k.pictures[url]; ok {
		return p, nil
	}
	return pictureOfData(url)
}

// resolve turns messages that Python has sent in full into messages with their sampled ids and images. If one text was
// sampled with different ids, the ids in the rollout own win, or else the first that were seen. own can be nil.
func (k *knownMessages) resolve(items []item, own *rollout.State) ([]rollout.Message, error) {
	k.read()
	var messages []rollout.Message
	var ownReplies []rollout.Reply
	if own != nil {
		ownReplies = own.Episode().Replies
	}
	for i, it := range items {
		m, err := newMessage(it.New, k.pictureAt)
		if err != nil {
			return nil, fmt.Errorf("message %d %w", i, err)
		}
		key := textKey(m)
		if len(k.replies[key]) > 0 {
			m = k.replies[key][0]
		}
		if len(k.replies[key]) > 1 {
			if at := slices.IndexFunc(ownReplies, func(r rollout.Reply) bool { return textKey(r.Message) == key }); at >= 0 {
				m = ownReplies[at].Message
				ownReplies = ownReplies[at+1:]
			}
		}
		messages = append(messages, m)
	}
	return messages, nil
}
