package tokenizer

import "unicode"

// Hugging Face's tokenizers use Unicode 16, and Go uses Unicode 17. testdata/make_unicode.py prints the differences.

// addedIn17 are the characters that have no category, script or case in Unicode 16.
var addedIn17 = runeSet{
	{0x88F, 0x88F}, {0xC5C, 0xC5C}, {0xCDC, 0xCDC}, {0x1ACF, 0x1ADD}, {0x1AE0, 0x1AEB}, {0x20C1, 0x20C1},
	{0x2B96, 0x2B96}, {0xA7CE, 0xA7CF}, {0xA7D2, 0xA7D2}, {0xA7D4, 0xA7D4}, {0xA7F1, 0xA7F1}, {0xFBC3, 0xFBD2},
	{0xFD90, 0xFD91}, {0xFDC8, 0xFDCE}, {0x10940, 0x10959}, {0x10EC5, 0x10EC7}, {0x10ED0, 0x10ED8},
	{0x10EFA, 0x10EFB}, {0x11B60, 0x11B67}, {0x11DB0, 0x11DDB}, {0x11DE0, 0x11DE9}, {0x16EA0, 0x16EB8},
	{0x16EBB, 0x16ED3}, {0x16FF2, 0x16FF6}, {0x187F8, 0x187FF}, {0x18D09, 0x18D1E}, {0x18D80, 0x18DF2},
	{0x1CCFA, 0x1CCFC}, {0x1CEBA, 0x1CED0}, {0x1CEE0, 0x1CEF0}, {0x1E6C0, 0x1E6DE}, {0x1E6E0, 0x1E6F5},
	{0x1E6FE, 0x1E6FF}, {0x1F6D8, 0x1F6D8}, {0x1F777, 0x1F77A}, {0x1F8D0, 0x1F8D8}, {0x1FA54, 0x1FA57},
	{0x1FA8A, 0x1FA8A}, {0x1FA8E, 0x1FA8E}, {0x1FAC8, 0x1FAC8}, {0x1FACD, 0x1FACD}, {0x1FAEA, 0x1FAEA},
	{0x1FAEF, 0x1FAEF}, {0x1FBFA, 0x1FBFA}, {0x2B73A, 0x2B73F}, {0x2CEA2, 0x2CEAD}, {0x323B0, 0x33479},
}

// pharyngealFricative is the only other difference: it is a lowercase letter in Unicode 16, and has no case in 17.
const pharyngealFricative = 0x295

// tableSet16 returns the characters of a table of Go that Unicode 16 has.
func tableSet16(table *unicode.RangeTable) runeSet {
	return tableSet(table).intersect(addedIn17.negate())
}

// categorySet16 returns a general category as Unicode 16 has it.
func categorySet16(name string, table *unicode.RangeTable) runeSet {
	set := tableSet16(table)
	fricative := runeSet{{pharyngealFricative, pharyngealFricative}}
	switch name {
	case "Cn", "C":
		return set.union(addedIn17)
	case "Ll", "LC":
		return set.union(fricative)
	case "Lo":
		return set.intersect(fricative.negate())
	}
	return set
}
