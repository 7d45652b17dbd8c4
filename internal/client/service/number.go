package service

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// ErrNotFinite means that a number is NaN, infinite, or too large.
var ErrNotFinite = errors.New("the value is not finite")

// nonJSONNumbers matches numbers that JSON does not allow but Python writes.
var nonJSONNumbers = regexp.MustCompile(`-?\b(?:NaN|Infinity)\b`)

// notFinite stands for such a number after [Decode].
const notFinite = `"not finite"`

// Decode reads JSON that may have NaN and infinities as values. [Number] refuses these.
func Decode(text []byte, into any) error {
	if !json.Valid(text) {
		text = nonJSONNumbers.ReplaceAll(text, []byte(notFinite))
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("%w: %s", err, Excerpt(text))
	}
	return nil
}

// Number reads one value of an answer.
func Number(raw json.RawMessage) (float64, error) {
	if string(raw) == notFinite {
		return 0, ErrNotFinite
	}
	v, err := strconv.ParseFloat(string(raw), 64)
	switch {
	case errors.Is(err, strconv.ErrRange) && math.IsInf(v, 0):
		return 0, fmt.Errorf("%w: %s", ErrNotFinite, Excerpt(raw))
	case err != nil && !errors.Is(err, strconv.ErrRange):
		return 0, fmt.Errorf("the value is %s, not a number", Excerpt(raw))
	}
	return v, nil
}

// Excerpt returns the start of an answer on one line, in quotes.
func Excerpt(text []byte) string {
	s := strings.Join(strings.Fields(strings.ToValidUTF8(string(text[:min(len(text), 300)]), "?")), " ")
	if s == "" {
		return "nothing"
	}
	return fmt.Sprintf("%q", s)
}
