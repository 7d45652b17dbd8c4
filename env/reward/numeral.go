package reward

import (
	"math/big"
	"strconv"
	"strings"

	"focus/internal/text/lazyregexp"
)

// number is a number that was read from a text.
type number struct {
	value *big.Rat
	// percent says that the sign % follows. The value is not divided by 100.
	percent bool
	// text is the number as it stands in the text, without LaTeX.
	text string
}

// typography has the forms of signs, spaces and fractions that LaTeX and keyboards write.
var typography = strings.NewReplacer(
	"−", "-", "–", "-", "‑", "-", "－", "-", "\u00a0", " ", "\u202f", "", "\u2009", "",
	`{,}`, ",", `\,`, "", `\!`, "", `\;`, " ", `\:`, " ", `\ `, " ", "~", " ", `\%`, "%", `\$`, "$",
	`\left`, "", `\right`, "", `\(`, " ", `\)`, " ", `\[`, " ", `\]`, " ", "**", "", "`", "",
	"×", "*", `\times`, "*", `\cdot`, "*", `\approx`, "≈", `^{\circ}`, "°", `^\circ`, "°",
	"½", `\frac12`, "¼", `\frac14`, "¾", `\frac34`, "⅓", `\frac13`, "⅔", `\frac23`,
	"⁰", "^0", "¹", "^1", "²", "^2", "³", "^3", "⁴", "^4", "⁵", "^5", "⁶", "^6", "⁷", "^7", "⁸", "^8", "⁹", "^9", "⁻", "^-",
)

var (
	latexText = lazyregexp.New(`\\(?:text|math|mbox)[a-z]*\s*\{([^{}]*)\}`)
	mixed     = lazyregexp.New(`(\d)\s*(\\[dtc]?frac)`)
	fraction  = lazyregexp.New(`\\[dtc]?frac\s*(?:\{([^{}]*)\}|(\d))\s*(?:\{([^{}]*)\}|(\d))`)
	// exponent matches the second and later digits of a raised number.
	exponent = lazyregexp.New(`(\^-?\d*)\^(\d)`)
	// inParts matches a number with several words, such as 3 million 200 thousand.
	inParts = lazyregexp.New(`\d[\d.,]* (?:trillion|billion|million)(?: \d{1,3} (?:billion|million|thousand)\b)+`)
)

// plain writes a text without LaTeX: 1\frac{1}{2} becomes 1 1/2.
func plain(text string) string {
	text = latexText.ReplaceAllString(typography.Replace(text), "$1")
	if strings.Contains(text, "frac") {
		text = fraction.ReplaceAllString(mixed.ReplaceAllString(text, "$1 $2"), "$1$2/$3$4")
	}
	for exponent.MatchString(text) {
		text = exponent.ReplaceAllString(text, "$1$2")
	}
	if strings.Contains(text, "illion ") {
		text = inParts.ReplaceAllStringFunc(text, sumOfParts)
	}
	return text
}

// sumOfParts writes a match of inParts in digits. It leaves a list as it is, such as 3 million 4 million.
func sumOfParts(text string) string {
	words := strings.Fields(text)
	var sum, previous int64
	for i := 0; i < len(words); i += 2 {
		count, err := strconv.ParseInt(words[i], 10, 16)
		scale := scaleWords[words[i+1]]
		if err != nil || i > 0 && scale >= previous {
			return text
		}
		sum += count * scale
		previous = scale
	}
	return strconv.FormatInt(sum, 10)
}

const decimal = `(\d+(?:,\d+)*(?:\.\d+)?|\.\d+)`

// numeral matches a number in plain text. Its groups are: two signs, before and after a
// currency; a mixed number in three parts; a decimal; and what may follow the decimal, which
// is a denominator, an exponent of 10 in two forms, or a power. Last come the sign %, and
// words such as million.
var numeral = lazyregexp.New(`([-+]?)(?:[$€£¥]+\s?)?([-+]?)(?:(\d+)\s+(\d+)/(\d+)|` + decimal +
	`(?:\s?/\s?` + decimal + `|[eE]([-+]?\d+)|\s*[*x]\s*10\s*\^\s*\{?\s*([-+]?\d+)\s*\}?|\^\{?([-+]?\d+)\}?)?)(\s?%)?` +
	`((?i:[ $-]*(?:hundred|thousand|million|billion|trillion|lakh|crore)s?\b)*)`)

// scaleWords has the values of the last group of numeral.
var scaleWords = map[string]int64{"hundred": 1e2, "thousand": 1e3, "lakh": 1e5, "million": 1e6, "crore": 1e7, "billion": 1e9, "trillion": 1e12}

var (
	// inName matches a text whose last sign belongs to a name, an exponent or a denominator,
	// such as the 2 of H2O, cm^2 and x/2.
	inName = lazyregexp.New(`(?:[A-Za-z0-9/][\d.]|[\^_]\{?.)$`)
	// operand matches a text after which a minus sign is an operator, or a dash as in 10-18.
	operand = lazyregexp.New(`[A-Za-z0-9)}\]]$`)
	// root and constant match what makes a number a part of an expression.
	root     = lazyregexp.New(`\\sqrt\s*\{?$|√$`)
	constant = lazyregexp.New(`^\s*(?:\\sqrt|\\pi|√|π)`)
	// grouped matches a number with commas between its digits. India's groups of two count only
	// if one begins with 0, as in 1,00,000, because 20,40,120 is a list.
	grouped = lazyregexp.New(`^(?:[1-9]\d{0,2}(?:,\d{3})+|[1-9]\d?(?:,\d\d)*(?:,0\d(?:,\d\d)*,\d{3}|,0\d\d))(?:\.\d+)?$`)
	// decimalComma matches a number such as 0,125, which is neither 125 nor a list that ends with it.
	decimalComma = lazyregexp.New(`^0+,\d{3,}$`)
	// remark matches the start of words that say more about the number before them.
	remark = lazyregexp.New(`^\$?(?:[,;]?\s+(?:[-—]\s+)?\pL|\s+\(|\.\s+\pL|/\pL{2})`)
	// unfinished matches words after which the number before them is not the answer yet.
	unfinished = lazyregexp.New(`^,?\s+(?:\pL+\s+)?(?:(?:or|and|to|x|times|plus|minus|over|(?:divided|multiplied) by|than|[-+*/])\s+\$?\d)|^[^(,;.]*=`)
)

// readNumber reads a text that is one number, perhaps with a unit, or after one equals sign.
// It returns nil if the text is anything else.
func readNumber(text string) *number {
	if len(text) > 2*largest {
		return nil
	}
	text = withoutUnitNote(plain(text))
	if at := strings.LastIndexAny(text, "=≈"); at >= 0 {
		if strings.IndexAny(text, "=≈") != at || isEquation(text[:at]) {
			return nil
		}
		text = strings.TrimLeft(text[at:], "=≈")
	}
	text = strings.TrimRight(strings.TrimLeft(text, " \t\r\n_*\"'([{"), " \t\r\n_*\"')]}.,;:$")
	if n, after := leadingNumber(text); n != nil && isUnit(after) {
		return n
	}
	return nil
}

// openingNumber reads a text that is a number and then words, such as "42 apples in 3 boxes".
func openingNumber(text string) *number {
	n, after := leadingNumber(strings.TrimLeft(plain(text), " \t_*\"'"))
	if n == nil || continuesTerm(after) {
		return nil
	}
	if after = attached.ReplaceAllString(after, ""); !remark.MatchString(after) || unfinished.MatchString(after) {
		return nil
	}
	return n
}

// leadingNumber returns the number at the start of a plain text, or nil, and what follows it.
func leadingNumber(text string) (n *number, after string) {
	m := numeral.FindStringSubmatchIndex(text)
	if m == nil || m[0] != 0 {
		return nil, ""
	}
	if d := text[max(m[12], 0):max(m[13], 0)]; strings.Contains(d, ",") && !grouped.MatchString(d) {
		return nil, "" // it is a list, such as 3,4
	}
	return parseNumber(text, m), text[m[1]:]
}

// largest limits the length of a number and of an exponent, so that each reply is read in a
// short time.
const largest = 400

// end returns the last bytes of a text. They are enough to see what a number belongs to.
func end(text string) string { return text[max(0, len(text)-16):] }

// parseNumber returns the number of a match of numeral, or nil if it has none, such as 1/0.
func parseNumber(text string, m []int) *number {
	group := func(i int) string { return text[max(m[2*i], 0):max(m[2*i+1], 0)] }
	n := &number{text: strings.TrimSpace(text[m[0]:m[1]]), percent: group(11) != ""}
	if len(n.text) > largest || decimalComma.MatchString(group(6)) {
		return nil
	}
	switch {
	case group(3) != "":
		if part := quotient(group(4), group(5)); part != nil {
			n.value = part.Add(part, parseDecimal(group(3)))
		}
	case group(7) != "":
		n.value = quotient(group(6), group(7))
	default:
		n.value = scaled(parseDecimal(group(6)), group(8)+group(9), group(10))
	}
	if n.value == nil {
		return nil
	}
	for word := range strings.FieldsFuncSeq(strings.ToLower(group(12)), func(r rune) bool { return strings.ContainsRune(" $-", r) }) {
		n.value.Mul(n.value, big.NewRat(scaleWords[strings.TrimSuffix(word, "s")], 1))
	}
	operator := group(1) != "" && operand.MatchString(end(text[:m[0]]))
	if operator {
		n.text = n.text[1:]
	}
	if group(2) == "-" || group(1) == "-" && !operator {
		n.value.Neg(n.value)
	}
	return n
}

// parseDecimal reads digits with a point and commas. Of a list such as 3,4 it takes the last.
func parseDecimal(s string) *big.Rat {
	if !grouped.MatchString(s) {
		s = s[strings.LastIndexByte(s, ',')+1:]
	}
	r, _ := new(big.Rat).SetString(strings.ReplaceAll(s, ",", ""))
	return r
}

func quotient(a, b string) *big.Rat {
	x, y := parseDecimal(a), parseDecimal(b)
	if y.Sign() == 0 {
		return nil
	}
	return x.Quo(x, y)
}

// scaled returns r * 10^ten, or r^power. Both exponents are empty if there is none.
func scaled(r *big.Rat, ten, power string) *big.Rat {
	if ten == "" && power == "" {
		return r
	}
	base, exp := r, power
	if ten != "" {
		base, exp = big.NewRat(10, 1), ten
	}
	n, err := strconv.Atoi(exp)
	if err != nil || max(n, -n) > largest || n < 0 && base.Sign() == 0 {
		return nil
	}
	if bits := base.Num().BitLen() + base.Denom().BitLen(); bits*max(n, -n) > 1<<14 {
		return nil
	}
	e := big.NewInt(int64(max(n, -n)))
	out := new(big.Rat).SetFrac(new(big.Int).Exp(base.Num(), e, nil), new(big.Int).Exp(base.Denom(), e, nil))
	if n < 0 {
		out.Inv(out)
	}
	if ten != "" {
		out.Mul(out, r)
	}
	return out
}
