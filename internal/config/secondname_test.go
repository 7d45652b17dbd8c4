package config

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestASecondNameIsTheSameKindUntilOneNameIsReplaced(t *testing.T) {
	build := func(struct{}, struct{}) (int, error) { return 0, nil }
	first, second := Section{Kind: "first"}, Section{Kind: "second"}
	for _, replaced := range []string{"first", "second"} {
		var r Registry[struct{}, int]
		Register(&r, "first", "", build)
		RegisterSecondName(&r, "second", "", "first")
		assert.True(t, SameKind(&r, first, second))

		Register(&r, replaced, "", build)
		assert.False(t, SameKind(&r, first, second), replaced)
	}
}
