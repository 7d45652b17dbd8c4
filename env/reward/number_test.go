package reward

import (
	"encoding/json"
	"fmt"
	"math/big"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"focus/rollout"
)

// replied returns a sample with a reply and a truth, which is any value.
func replied(reply string, truth any) Sample {
	b, err := json.Marshal(truth)
	if err != nil {
		panic(err)
	}
	return Sample{
		Task:       rollout.Task{ID: "t1", Origin: "tasks.jsonl:7", Truth: b},
		Completion: []rollout.Message{{Role: rollout.RoleAssistant, Content: reply, Reasoning: "It could be 99. #### 98. The answer is Z."}},
	}
}

// verdict scores one sample and returns the value and the answer that was found.
func verdict(t testing.TB, r Reward, s Sample) (right bool, answer string) {
	t.Helper()
	got := r.Score(t.Context(), []Sample{s})
	require.Len(t, got, 1)
	require.Nil(t, got[0].Failure, "reply %q, truth %s", s.Answer(), s.Task.Truth)
	var extra struct{ Answer, Truth *string }
	require.NoError(t, json.Unmarshal(got[0].Extra, &extra))
	require.NotNil(t, extra.Truth)
	if extra.Answer == nil {
		require.Zero(t, *got[0].Value)
		return false, "none"
	}
	return *got[0].Value == 1, *extra.Answer
}

func made(t testing.TB) func(Reward, error) Reward {
	return func(r Reward, err error) Reward {
		t.Helper()
		require.NoError(t, err)
		return r
	}
}

const gsm8k = "Natalia sold 48/2 = <<48/2=24>>24 clips in May.\nTogether 48+24 = <<48+24=72>>72.\n#### 72"

func TestNumber(t *testing.T) {
	r := made(t)(Number(NumberConfig{}))
	for _, c := range []struct {
		reply string
		truth any
		right bool
		// answer is what is found; "none" if there is no number.
		answer string
	}{
		// Marks.
		{"She sold 48 + 24 = 72 clips.\n#### 72", gsm8k, true, "72"},
		{"#### 72\n\nQuestion: Tom has 5 apples.", gsm8k, true, "72"},
		{"####72", gsm8k, true, "72"},
		{"#### **72 clips**", gsm8k, true, "72"},
		{"#### $72.00", gsm8k, true, "$72.00"},
		{"#### Step 1: Add\n48 + 24 = 72", gsm8k, true, "72"},
		{"#### 1. First, add 48 and 24\nThat makes 72.", gsm8k, true, "72"},
		{"#### Final answer\n72", gsm8k, true, "72"},
		{"#### 70\nWait.\n#### 72", gsm8k, true, "72"},
		{"#### 72\n#### 70", gsm8k, false, "70"},
		{"So \\boxed{72}.", gsm8k, true, "72"},
		{"So \\(\\boxed{72}\\), which is 24 more than 48.", 72, true, "72"},
		{"$\\boxed{72 \\text{ clips}}$", 72, true, "72"},
		{"\\boxed{70} ... no, \\boxed{72}", 72, true, "72"},
		{"#### 70\n\\boxed{72}", 72, true, "72"},
		{"\\boxed{70}\n#### 72", 72, true, "72"},
		{"I put 72 in \\boxed{}.", 72, true, "72"},
		{"\\boxed{\\textbf{72}}", 72, true, "72"},
		{"\\boxed{x = 72}", 72, true, "72"},
		{"\\boxed{72", 72, true, "72"},
		{"\\boxed{\\text{yes}} for all 72", 72, false, "none"},
		{"\\boxed{2\\sqrt{3}}", 2, false, "none"},
		{"\\boxed{2\\pi}", 2, false, "none"},
		{"\\boxed{5x + 3}", 3, false, "none"},
		{"\\boxed{2x}", 2, false, "none"},
		{"\\boxed{(3, 4)}", 4, false, "none"},
		{"\\boxed{3,4}", 4, false, "none"},
		{"\\boxed{x=3 \\text{ or } x=4}", 4, false, "none"},
		{"\\boxed{\\pm 5}", 5, false, "none"},
		{"\\boxed{18 or 19}", 18, false, "none"},
		// The last number.
		{"72", 72, true, "72"},
		{"The answer is 72.", 72, true, "72"},
		{"She pays $72.", "72", true, "$72"},
		{"She pays **$1,234.50** in total.", 1234.5, true, "$1,234.50"},
		{"It is 72 dollars, 5 less than 77.", 72, false, "77"},
		{"The area is 25 cm^2.", 25, true, "25"},
		{"The area is 25 cm².", 25, true, "25"},
		{"That is 18 g of H2O", 18, true, "18"},
		{"The answer is 72.\n\nLet me know if you need more help!", 72, true, "72"},
		{"1. Add 48 and 24.\n2. She has 72 clips.\n3. Done.", 72, true, "72"},
		{"答案是72。", 72, true, "72"},
		{"between 10-18", 18, true, "18"},
		{"between 10–18", 18, true, "18"},
		{"20 - 2 = 18", 18, true, "18"},
		{"20-2", -2, false, "2"},
		{"The answer is $2\\sqrt{3}$", 3, false, "none"},
		{"The answer is 2π", 2, false, "none"},
		{"I do not know.", 72, false, "none"},
		{"", 72, false, "none"},
		// A statement counts more than a later number.
		{"**Final Answer: 72**\n\nStep 1 was the hardest.", 72, true, "72"},
		{"**Final Answer:** $72\n\nStep 1 was the hardest.", 72, true, "$72"},
		{"**Answer**: 72 clips (48 in April and 24 in May).", 72, true, "72"},
		{"The answer is 72, which is 24 more than 48.", 72, true, "72"},
		{"The answer is 72 because 48 + 24 is 72 and not 70.", 72, true, "72"},
		{"The answer is 48 + 24 = 72. I needed 2 steps.", 72, true, "72"},
		{"The final answer is:\n\n**72**\n\nI needed 2 steps.", 72, true, "72"},
		{"<answer>72</answer> in 2 steps", 72, true, "72"},
		{`{"answer": 72, "steps": 2}`, 72, true, "72"},
		{"The answer is 70. No, the answer is 72. I needed 2 steps.", 72, true, "72"},
		{"The answer is not 70. It is 72.", 72, true, "72"},
		{"The answer is found with 48 and 24, which gives 72.", 72, true, "72"},
		{"Answer:\n1. Add 48 and 24.\n2. That gives 72.", 72, true, "72"},
		{"#### 72\nThe answer is in line 1.", 72, true, "72"},
		// Signs and ways to write a number.
		{"x = -5", -5, true, "-5"},
		{"x = −5", -5, true, "-5"},
		{"-$5", -5, true, "-$5"},
		{"$-5$", -5, true, "$-5"},
		{"5", -5, false, "5"},
		{"+5", 5, true, "+5"},
		{"1,234,567", 1234567, true, "1,234,567"},
		{"1{,}234", 1234, true, "1,234"},
		{"1\\,234", 1234, true, "1234"},
		{"1\u202f234", 1234, true, "1234"},
		{"10,\\!000", 10000, true, "10,000"},
		{"1,00,000 rupees", 100000, true, "1,00,000"},
		{"18.0", 18, true, "18.0"},
		{".5", 0.5, true, ".5"},
		{"0.30000000000000004", 0.3, false, "0.30000000000000004"},
		{"100000000000000000001", "100000000000000000000", false, "100000000000000000001"},
		{"1/2", 0.5, true, "1/2"},
		{"\\boxed{\\frac{1}{2}}", 0.5, true, "1/2"},
		{"\\boxed{-\\dfrac{1}{2}}", "-1/2", true, "-1/2"},
		{"\\boxed{\\frac12}", "\\frac{2}{4}", true, "1/2"},
		{"$1\\frac{1}{2}$ cups", 1.5, true, "$1 1/2"},
		{"1 1/2", 1.5, true, "1 1/2"},
		{"2½ cups", 2.5, true, "2 1/2"},
		{"0.33", "1/3", false, "0.33"},
		{"1/0", 1, false, "none"},
		{"50%", 50, true, "50%"},
		{"50%", 0.5, true, "50%"},
		{"50\\%", "50%", true, "50%"},
		{"0.5", "50%", true, "0.5"},
		{"0.5%", "50%", false, "0.5%"},
		{"1.5e3", 1500, true, "1.5e3"},
		{"1.5 \\times 10^{3}", 1500, true, "1.5 * 10^{3}"},
		{"1.5 × 10³ m", 1500, true, "1.5 * 10^3"},
		{"2 × 10⁻¹²", "2e-12", true, "2 * 10^-12"},
		{"2^{10}", 1024, true, "2^{10}"},
		{"1e999999999", 1, false, "none"},
		{"90^\\circ", "90", true, "90"},
		// Words after the number of a mark.
		{"The answer is 42 apples in 3 boxes.", 42, true, "42"},
		{"#### 42 pears in 3 boxes", 42, true, "42"},
		{"#### 42 (6 boxes of 7)", 42, true, "42"},
		{"#### 42, in 3 boxes\nDone.", 42, true, "42"},
		{"#### 42. She has 3 boxes.", 42, true, "42"},
		{"Answer: 42kg in 3 boxes", 42, true, "42"},
		{"The answer is 42 out of 50.", 42, true, "42"},
		{"The answer is 3 more than 39, so 42.", 42, true, "42"},
		{"The answer is 6 times 7, or 42.", 42, true, "42"},
		{"#### 2 Add 40 and the rest\nIt is 42.", 42, true, "42"},
		{"It costs $3 million.", 3000000, true, "$3 million"},
		{"\\boxed{3\\text{ million}}", 3, false, "3 million"},
		{"The answer is 2.5 Billion people", 2500000000, true, "2.5 Billion"},
		{"#### 4 hundred thousand", 400000, true, "4 hundred thousand"},
		{"There are $3$ million.", 3000000, true, "$3$ million"},
		{"#### 2,500,000", "2.5 million", true, "2,500,000"},
		{"#### 2.5", "2.5 million", false, "2.5"},
		{"It has 3 million 200 thousand people.", 3200000, true, "3200000"},
		{"It has 3 million 200 thousand people.", 200000, false, "3200000"},
		{"It has 3 million 4 million", 4000000, true, "4 million"},
		{"#### 3 millionaires", 3, true, "3"},
		// Algebra is no number, but a unit is no algebra.
		{"\\boxed{x - y = 6}", 6, false, "none"},
		{"\\boxed{6y^7}", 6, false, "none"},
		{"\\boxed{6ab}", 6, false, "none"},
		{"\\boxed{6 xy}", 6, false, "none"},
		{"\\boxed{6t}", 6, false, "none"},
		{"\\boxed{6θ}", 6, false, "none"},
		{"\\boxed{\\frac{6}{x}}", 6, false, "none"},
		{"\\boxed{x^2 = 6}", 6, false, "none"},
		{"\\boxed{2x = 6}", 6, false, "none"},
		{"\\boxed{x <= 6}", 6, false, "none"},
		{"\\boxed{6 (x)}", 6, false, "none"},
		{"\\boxed{6 sin x}", 6, false, "none"},
		{"The answer is 6ab.", 6, false, "none"},
		{"#### 6y^7", 6, false, "none"},
		{"It is 5x + 6", 6, false, "none"},
		{"It is 6 - x", 6, false, "none"},
		{"So x - y = 6.", 6, false, "none"},
		{"So x - y = -6.", -6, false, "none"},
		{"So x = -6.", -6, true, "-6"},
		{"x > 6", 6, false, "none"},
		{"\\boxed{6\\text{cm}^2}", 6, true, "6"},
		{"\\boxed{6 kJ}", 6, true, "6"},
		{"\\boxed{f(2) = 6}", 6, true, "6"},
		{"\\boxed{2 x 3 = 6}", 6, true, "6"},
		{"6 a day", 6, true, "6"},
		{"She has 6 t-shirts.", 6, true, "6"},
		{"At 6 p.m.", 6, true, "6"},
		{"the 6th", 6, true, "6"},
		{"2x = 12, so x = 6.", 6, true, "6"},
		{"Then $x = 12/2 = 6$", 6, true, "6"},
		{"Tom's age = 6", 6, true, "6"},
		{"We find that the value of x = 6", 6, true, "6"},
		{"Now x = 6", 6, true, "6"},
		// Truths.
		{"9", "9 (plums)", true, "9"},
		{"18", "18 dollars", true, "18"},
		{"18", "$18", true, "18"},
		{"18", "So it is $\\boxed{18}$.", true, "18"},
		{"18", []any{"17", "18"}, true, "18"},
		{"60", "60 km/h", true, "60"},
		{"9.8", "9.8 m/s^2", true, "9.8"},
	} {
		right, answer := verdict(t, r, replied(c.reply, c.truth))
		assert.Equal(t, c.answer, answer, "the number of %q", c.reply)
		assert.Equal(t, c.right, right, "%q for %v", c.reply, c.truth)
	}
}

func TestTolerance(t *testing.T) {
	r := made(t)(Number(NumberConfig{Tolerance: 0.3}))
	for reply, want := range map[string]bool{"1.3": true, "0.7": true, "1.30001": false, "0.6": false} {
		right, _ := verdict(t, r, replied(reply, 1))
		require.Equal(t, want, right, reply)
	}
}

func TestATruthWithoutANumberIsNoScore(t *testing.T) {
	r := made(t)(Number(NumberConfig{}))
	for _, truth := range []any{nil, "", "blue", "2\\sqrt{2}", "x+1", "4x^3", "2x + 3y - 6 = 0", "20,40,120", "2 (x-y)", []any{}, map[string]any{"a": 1}, true} {
		got := r.Score(t.Context(), []Sample{replied("1", truth)})[0]
		require.NotNil(t, got.Failure, "%v", truth)
		require.Equal(t, CauseNoTruth, got.Failure.Cause)
		require.Contains(t, got.Failure.Detail, "tasks.jsonl:7: ")
		require.Nil(t, got.Value)
	}
}

// A fraction is found again in each of the ways to write it.
func TestANumberEqualsItself(t *testing.T) {
	r := made(t)(Number(NumberConfig{}))
	rapid.Check(t, func(rt *rapid.T) {
		a, b := rapid.Int64Range(-1e12, 1e12).Draw(rt, "a"), rapid.Int64Range(1, 1000).Draw(rt, "b")
		value := big.NewRat(a, b)
		sign := strings.Repeat("-", max(0, -value.Sign()))
		top, bottom := new(big.Int).Abs(value.Num()).String(), value.Denom().String()
		text := rapid.SampledFrom([]string{
			sign + top + "/" + bottom,
			fmt.Sprintf(`%s\frac{%s}{%s}`, sign, top, bottom),
			fmt.Sprintf(`\frac{%s%s}{%s}`, sign, top, bottom),
		}).Draw(rt, "text")
		reply := fmt.Sprintf(rapid.SampledFrom([]string{"%s", "It is 7, so %s.", "\\boxed{%s}", "#### %s", "**%s**", "$%s$"}).Draw(rt, "reply"), text)
		right, answer := verdict(t, r, replied(reply, value.RatString()))
		if !right {
			rt.Fatalf("%q for %s: found %s", reply, value.RatString(), answer)
		}
		right, _ = verdict(t, r, replied(reply, new(big.Rat).Add(value, big.NewRat(1, 1e6)).RatString()))
		if right {
			rt.Fatalf("%q equals a number that is a little larger", reply)
		}
	})
}

// Each piece once took quadratic time when it was repeated.
func BenchmarkDegenerateReplies(b *testing.B) {
	for _, piece := range []string{"x1", "####", "####a", `\boxed{`, `\boxed{}`, "1,", "9", "^1", "1 ", `\frac{1}`, "1\n", "answer ", "answer is 1a"} {
		text := strings.Repeat(piece, 1<<15/len(piece))
		b.Run(piece, func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			for b.Loop() {
				givenNumber(text)
				givenChoice(text, len(letters))
			}
		})
	}
}

// Any text is read without a panic and in bounded time, and a number equals itself.
func FuzzNumber(f *testing.F) {
	for _, s := range []string{gsm8k, `\boxed{\frac{1}{2}}`, "1 1/2%", "0^-1", "1e400", "0/0", "-$1,2,3.4e-5", "^1^2^3", `\boxed{{{`, "####\n####", "9^399", "½½", "$$$1"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, n := range []*number{givenNumber(text), truthNumber(text)} {
			if n != nil && !n.equals(n, new(big.Rat)) {
				t.Fatalf("%q does not equal itself", n.text)
			}
		}
	})
}

func TestADecimalCommaIsNoSeparatorOfThousands(t *testing.T) {
	r := made(t)(Number(NumberConfig{}))
	require.ErrorContains(t, r.Check([]rollout.Task{replied("", "0,125").Task}), `tasks.jsonl:7: the correct answer "0,125" is not a number`)
	for _, reply := range []string{"0,125", "It is 0,125 kg.", `\boxed{0{,}125}`} {
		right, _ := verdict(t, r, replied(reply, 125))
		require.False(t, right, reply)
	}
}
