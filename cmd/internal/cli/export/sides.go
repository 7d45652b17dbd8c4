package export

import "focus/dataset"

// side is a rollout, or one of its agents if they have their own scores.
type side struct {
	// place is the position of the rollout in the files. Its id would not do, because an id can come twice if a
	// training was rolled back.
	place int
	agent string
}

func sideOf(place int, s *dataset.Sample) side {
	if s.Info.AgentRewards == nil {
		return side{place: place}
	}
	return side{place, s.Agent}
}

// sides is a set. A long run has millions of sides, so one word holds 64 places of an agent.
type sides map[side]uint64

// bit returns the key of the word that has the side, and its bit there.
func (s side) bit() (side, uint64) { return side{s.place / 64, s.agent}, 1 << (s.place % 64) }

func (set sides) add(s side) {
	word, bit := s.bit()
	set[word] |= bit
}

func (set sides) has(s side) bool {
	word, bit := s.bit()
	return set[word]&bit != 0
}
