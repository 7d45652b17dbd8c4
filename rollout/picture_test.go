package rollout_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"focus/rollout"
)

// drawn is a sequence beside its oracle, which spells out each position with its picture.
type drawn struct {
	tokens     rollout.Tokens
	spelled    []string
	unexpanded []rollout.TokenID
}

func drawTokens(t *rapid.T) drawn {
	const pad = 9
	d := drawn{unexpanded: []rollout.TokenID{}}
	for _, kind := range rapid.SliceOfN(rapid.SampledFrom([]string{"text", "pad", "red", "blue"}), 0, 4).Draw(t, "parts") {
		if kind == "text" || kind == "pad" {
			id := map[string]rollout.TokenID{"text": 1, "pad": pad}[kind]
			d.tokens = d.tokens.Append(id)
			d.spelled = append(d.spelled, kind)
			d.unexpanded = append(d.unexpanded, id)
			continue
		}
		d.tokens = d.tokens.AppendPicture(rollout.Picture{SHA256: kind}, []rollout.TokenID{7}, []rollout.TokenID{pad, pad})
		d.spelled = append(d.spelled, kind+" begins", kind+" ends")
		d.unexpanded = append(d.unexpanded, 7)
	}
	return d
}

func TestComparisonsOfTokensSeePictures(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b := drawTokens(t), drawTokens(t)
		require.Equal(t, a.unexpanded, a.tokens.Unexpanded())
		shared := 0
		for shared < min(len(a.spelled), len(b.spelled)) && a.spelled[shared] == b.spelled[shared] {
			shared++
		}
		require.Equal(t, shared, a.tokens.CommonPrefix(b.tokens))
		for n := range min(len(a.spelled), len(b.spelled)) + 1 {
			x, y := a.tokens.Truncate(n), b.tokens.Truncate(n)
			equal := n <= shared
			require.Equal(t, []bool{equal, equal, equal, equal}, []bool{x.Equal(y), a.tokens.HasPrefix(y), x.Hash() == y.Hash(), x.Sum() == y.Sum()}, "first %d", n)
		}
	})
}

func TestACutThroughAPictureIsKnown(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, before := drawTokens(t), drawTokens(t)
		for n := range len(d.spelled) + 1 {
			cuts := n > 0 && slices.Contains([]string{"red begins", "blue begins"}, d.spelled[n-1])
			head := d.tokens.Truncate(n)
			require.Equal(t, cuts, head.CutsPicture())
			require.Equal(t, cuts, head.Append(1).AppendFrom(before.tokens, 0).CutsPicture())
			require.Equal(t, cuts, before.tokens.AppendFrom(head, 0).CutsPicture())
			require.Equal(t, cuts, before.tokens.AppendFrom(d.tokens, n).CutsPicture())
			if !cuts {
				require.True(t, head.AppendFrom(d.tokens, n).Equal(d.tokens))
			}
		}
		require.Equal(t, slices.Concat(before.unexpanded, d.unexpanded), append([]rollout.TokenID(nil), before.tokens.AppendFrom(d.tokens, 0).Unexpanded()...))
	})
}

func TestPicturesKeepTheirPlacesInAMessage(t *testing.T) {
	red, blue := rollout.Picture{SHA256: "red"}, rollout.Picture{SHA256: "blue"}
	m := rollout.User("").WithPicture(red).WithContentOf(rollout.User("é or ").WithPicture(blue)).WithContentOf(rollout.User("?"))
	var parts []string
	for text, p := range m.Parts() {
		if p != nil {
			text = fmt.Sprintf("<%s>", p.SHA256)
		}
		parts = append(parts, text)
	}
	require.Equal(t, []string{"<red>", "é or ", "<blue>", "?"}, parts)
	require.Equal(t, "#é or #?", m.TextWith("#"))
	require.True(t, m.SameContent(rollout.User("").WithContentOf(m)))
	require.False(t, rollout.User("a").WithPicture(red).SameContent(rollout.User("a").WithPicture(blue)))
	require.False(t, rollout.User("a").WithPicture(red).SameContent(rollout.User("").WithPicture(red).WithContentOf(rollout.User("a"))))

	m.Pictures = []rollout.PlacedPicture{{Picture: red, At: 1}, {Picture: blue, At: 99}}
	require.Equal(t, "#é or ?#", m.TextWith("#"), "an offset never splits a character")
}

func TestRowsOfAnotherPictureAreNotHeld(t *testing.T) {
	with := func(name string) rollout.Tokens {
		return rollout.NewTokens(1, 2).AppendPicture(rollout.Picture{SHA256: name}, nil, []rollout.TokenID{9, 9}).Append(3, 4)
	}
	turn := &rollout.Turn{Context: with("red"), Arrays: rollout.Arrays{{Prompt: true}}}
	_, rows := rollout.Held(slices.Values([]*rollout.Turn{turn}), with("blue"))
	require.Equal(t, 2, rows)
}
