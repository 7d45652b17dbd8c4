package rollout

import (
	"crypto/sha256"
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAnAbsentKeyOfSamplingIsItsDefault(t *testing.T) {
	var p SamplingParams
	p.SetDefaults()
	assert.Equal(t, SamplingParams{Temperature: 1, TopP: 1}, p)
}

// Logs of replies have these hashes as keys, so a release must not change them. The value of Hash was computed in Python.
func TestHashesOfTokensStayAsTheyAre(t *testing.T) {
	ids := NewTokens(1, 2, 300)
	assert.Equal(t, uint64(0xca7a12370c2b8bb2), ids.Hash())
	var data []byte
	for _, id := range ids.All() {
		data = binary.LittleEndian.AppendUint32(data, uint32(id))
	}
	assert.Equal(t, sha256.Sum256(data), ids.Sum())
}

func TestTheHashOfAPrefixChangesNoOtherHash(t *testing.T) {
	want := NewTokens(1, 2, 3).Hash()
	ids := NewTokens(1, 2, 3)
	assert.NotEqual(t, want, ids.Truncate(2).Hash())
	assert.Equal(t, want, ids.Hash())
}

func TestAMessageHasNoEmptyPart(t *testing.T) {
	var parts []string
	for text, p := range User("").WithPicture(Picture{}).WithContentOf(User("a").WithPicture(Picture{})).Parts() {
		if p != nil {
			text = "[picture]"
		}
		parts = append(parts, text)
	}
	assert.Equal(t, []string{"[picture]", "a", "[picture]"}, parts)
}

func TestTwoBranchesOfAMessageHaveTheirOwnPictures(t *testing.T) {
	showing := func(hash string) Message { return User("").WithPicture(Picture{SHA256: hash}) }
	shared := Message{Pictures: make([]PlacedPicture, 0, 1)}
	left := shared.WithContentOf(showing("left"))
	shared.WithContentOf(showing("right"))
	assert.Equal(t, "left", left.Pictures[0].SHA256)
}

func TestAPictureThatWasCutStaysCutInACopy(t *testing.T) {
	whole := Tokens{}.AppendPicture(Picture{}, []TokenID{9}, []TokenID{9, 9, 9})
	// The ids after the cut fill the span again.
	assert.True(t, Tokens{}.AppendFrom(whole.Truncate(1).Append(1, 2), 0).CutsPicture())
}

func TestAnUnbrokenTurnHasNoFurtherPrompt(t *testing.T) {
	turn := &Turn{Context: NewTokens(1, 5), PrefixLen: 1, UnbrokenPrompt: new(NewTokens(1, 2, 3))}
	assert.Equal(t, &Turn{Context: turn.UnbrokenPrompt.Append(5), PrefixLen: 3}, turn.Unbroken())
}

func TestTheEpisodeOfAPlayerWithoutMessages(t *testing.T) {
	s := NewState(Task{}, []Message{User("task")}, nil, nil)
	episode := s.WithTurn(&Turn{Tag: TagTask}, &Turn{Tag: TagFold, Accepted: true}).Episode()
	assert.Equal(t, s.Seed, episode.Prompt)
	assert.Empty(t, episode.Replies[0].Notes)
}

func TestWhatAPlayerAddsAfterTheSeedIsNoPartOfThePrompt(t *testing.T) {
	s := NewState(Task{}, []Message{User("task")}, nil, nil)
	added := []Message{User("answer now"), Assistant("4")}
	episode := s.WithMessages(added...).WithTurn(&Turn{Tag: TagTask, Covers: 3}).Episode()
	assert.Equal(t, s.Seed, episode.Prompt)
	assert.Equal(t, added, episode.Completion())
}

func TestAFoldOfAProgramWithoutARequestHasNoNotes(t *testing.T) {
	fold := &Turn{Tag: TagFold, Accepted: true, Conversation: &Conversation{Messages: List[Message]{}.Append(Assistant("notes"))}}
	s := State{}.WithTurn(&Turn{Tag: TagTask, Reply: new(Assistant("a"))}, fold)
	assert.Empty(t, s.Episode().Replies[0].Notes)
}
