package countdown

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"focus/env/internal/arith"
)

// errWrong is an answer that can be parsed but does not solve the problem.
var errWrong = errors.New("wrong answer")

// checkAnswer returns nil if a reply solves the problem. The last line of the reply
// must be an expression that uses each given number at most once and has exactly
// the target's value. It may end with "= target".
func checkAnswer(p Problem, reply string) error {
	answer, claim, claimed := strings.Cut(lastLine(reply), "=")
	e, err := arith.Parse(strings.TrimSpace(answer))
	if err != nil {
		return fmt.Errorf("parse answer: %w", err)
	}
	target := new(big.Rat).SetInt64(p.Target)
	if claimed {
		c, err := arith.Parse(strings.TrimSpace(claim))
		if err != nil {
			return fmt.Errorf("parse right side: %w", err)
		}
		if v, ok := c.Value(); c.Op != 0 || !ok || v.Cmp(target) != 0 {
			return fmt.Errorf("%w: the right side is not the target", errWrong)
		}
	}
	left := slices.Clone(p.Numbers)
	for n := range e.Numbers() {
		i := slices.Index(left, n)
		if i < 0 {
			return fmt.Errorf("%w: %d is not one of the numbers, or is used too often", errWrong, n)
		}
		left = slices.Delete(left, i, i+1)
	}
	v, ok := e.Value()
	if !ok {
		return fmt.Errorf("%w: division by zero", errWrong)
	}
	if v.Cmp(target) != 0 {
		return fmt.Errorf("%w: the value is %s", errWrong, v.RatString())
	}
	return nil
}

func lastLine(s string) string {
	s = strings.TrimSpace(s)
	return strings.TrimSpace(s[strings.LastIndexByte(s, '\n')+1:])
}
