package openai

import (
	"strings"
	"sync"
	"unicode/utf8"

	tiktoken "github.com/pkoukk/tiktoken-go"
	loader "github.com/pkoukk/tiktoken-go-loader"

	"focus/rollout"
)

// The marks are special token ids above all ids of tiktoken. Each says what the text after it is. Runs store them, so
// their order is fixed.
const (
	markRole rollout.TokenID = 201_000 + iota
	markResultOf
	markContent
	markReasoning
	markReasoningEnd
	markCall
	markName
	markArguments
	markCallEnd
	markEnd
	// markSpent ends a reply that used all of max_tokens by the API's count, although it has fewer ids here. It has no
	// text.
	markSpent
	// markPicture is the first id of a picture, and markPatch each further one. The span in [rollout.Tokens]
	// says which picture it is.
	markPicture
	markPatch
)

// markTexts has the text of each special id. The texts make a conversation look like ChatML, for people and for rewards
// that read text.
var markTexts = map[rollout.TokenID]string{
	markRole: "<|im_start|>", markResultOf: " ", markContent: "\n", markEnd: "<|im_end|>",
	markReasoning: "<think>", markReasoningEnd: "</think>", markPicture: "<image>",
	markCall: `<tool_call>{"id": "`, markName: `", "name": "`, markArguments: `", "arguments": `, markCallEnd: "}</tool_call>",
}

const encoding = tiktoken.MODEL_O200K_BASE

// vocabulary turns text into ids and back.
type vocabulary struct{ bpe *tiktoken.Tiktoken }

var loadVocabulary = sync.OnceValues(func() (vocabulary, error) {
	tiktoken.SetBpeLoader(loader.NewOfflineLoader()) // tiktoken's default loader would download the tables
	bpe, err := tiktoken.GetEncoding(encoding)
	return vocabulary{bpe}, err
})

// maxPiece is how many bytes are encoded at once. tiktoken needs quadratic time for a long word.
const maxPiece = 512

func (v vocabulary) appendText(ids []rollout.TokenID, text string) []rollout.TokenID {
	for text != "" {
		n := pieceLen(text)
		for _, id := range v.bpe.EncodeOrdinary(text[:n]) {
			ids = append(ids, rollout.TokenID(id))
		}
		text = text[n:]
	}
	return ids
}

// pieceLen returns how many bytes of a text to encode at once. A piece ends before a space, where a token begins
// anyway, or else between two characters.
func pieceLen(text string) int {
	if len(text) <= maxPiece {
		return len(text)
	}
	if n := strings.LastIndexByte(text[:maxPiece], ' '); n > 0 {
		return n
	}
	n := maxPiece
	for n > maxPiece-utf8.UTFMax && !utf8.RuneStart(text[n]) {
		n--
	}
	return n
}

// decode implements [policy.Abilities.Decode].
func (v vocabulary) decode(ids []rollout.TokenID) (string, []int) {
	var text strings.Builder
	ends := make([]int, len(ids))
	for i, id := range ids {
		if id >= markRole {
			text.WriteString(markTexts[id])
		} else {
			text.WriteString(v.bpe.Decode([]int{int(id)}))
		}
		ends[i] = text.Len()
	}
	return text.String(), ends
}

// text implements [policy.Abilities.Text].
func (v vocabulary) text(ids []rollout.TokenID) string {
	var shown []rollout.TokenID
	for _, id := range ids {
		if id == markRole {
			id = markContent // a line break between two messages
		}
		if id != markEnd {
			shown = append(shown, id)
		}
	}
	text, _ := v.decode(shown)
	return text
}
