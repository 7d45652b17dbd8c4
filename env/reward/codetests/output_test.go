package codetests

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestSameOutput(t *testing.T) {
	for _, c := range []struct {
		name, got, want string
		same            bool
	}{
		{"other blanks and empty lines", "1  2 \r\n\n3", "1 2\n3\n", true},
		{"the same word", "YES", "YES\n", true},
		{"other line breaks", "1\n2", "1 2", false},
		{"a missing line", "1", "1\n2", false},
		{"an extra word", "1 2 3", "1 2", false},
		{"no output", "", "0", false},
		{"another case", "yes", "YES", false},
		{"fewer digits", "0.3333333", "0.33333333333", true},
		{"an error in the third digit", "0.334", "0.333", false},
		{"the absolute tolerance", "0.000001", "0.0", true},
		{"beyond the absolute tolerance", "-0.0000011", "0.0", false},
		{"within the relative tolerance", "-1000000.9", "-1000000.0", true},
		{"beyond the relative tolerance", "1000001.1", "1000000.0", false},
		{"an exponent", "1e-05", "0.00001", true},
		{"an integer as a float", "2.0", "2", true},
		{"a float as an integer", "2", "2.00", true},
		{"a rounding error for an integer", "2.0000000000000004", "2", true},
		{"a large float that is off by one", "1000000001.0", "1000000000", false},
		{"an integer that no float can hold", "1e18", "1000000000000000001", false},
		{"such an integer with .0", "1000000000000000001.0", "1000000000000000001", true},
		{"a fraction for an integer", "2.5", "2", false},
		{"another integer as a float", "3.0", "2", false},
		{"lost leading zeros", "7", "007", false},
		{"a large integer that is off by one", "1000000001", "1000000000", false},
		{"a word with .0", "NO.0", "NO", false},
		{"not a number", "nan", "1.0", false},
		{"a hexadecimal float", "0x1p-2", "0.25", false},
		{"a right number that overflows", "1.0", "1.0e999", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.same, sameOutput(c.got, c.want, tolerance), "got %q, want %q", c.got, c.want)
		})
	}
}
