package codetask

import (
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
	"focus/internal/turn/content"
	"focus/internal/turn/replytext"
)

// pythonLanguages are the languages that a fence with Python can name.
var pythonLanguages = []string{"", "python", "python3", "py", "py3"}

var (
	readsInput = lazyregexp.New(`input\(|stdin|open\(0|read\(0`)
	// fakesInput is how an example gives a program its input.
	fakesInput = lazyregexp.New(`stdin[ \t]*=[ \t]*(?:io\.)?StringIO`)
)

// Code returns the code of a reply. That is the last block of Python that defines what the tests call, or
// for a program the last that reads input, so that an example or a quotation after it does no harm. Earlier blocks
// are put before it if it needs their names. Without fences, tags such as <code> mark the blocks. Without any block,
// the code is the whole reply.
func (t Tests) Code(reply string) string {
	blocks := pythonBlocks(reply)
	if len(blocks) == 0 {
		blocks = taggedBlocks(reply)
	} else if last := &blocks[len(blocks)-1]; !last.Closed {
		last.Code = closingTagAtEnd.ReplaceAllString(last.Code, "")
	}
	switch len(blocks) {
	case 0:
		return reply
	case 1:
		return blocks[0].Code
	}
	wanted := t.wantedNames()
	best := 0
	bestRank := 0
	listings := make([]listing, len(blocks))
	for i, b := range blocks {
		listings[i] = listingOf(b.Code)
		rank := t.rank(b, blocks[:i], wanted)
		// Of two blocks with the same rank the later one counts, because a model corrects its first attempt.
		if rank < bestRank {
			continue
		}
		// A block that was cut is an attempt, also if it has only repeated the first one so far.
		if bestRank >= solutionRank && b.Closed && t.onlyQuotes(listings[i], listings[:i]) {
			continue
		}
		best = i
		bestRank = rank
	}
	return withWhatItNeeds(blocks[best].Code, blocks[:best], wanted)
}

// Trim returns a reply without its outer blanks, unless it can be the body of the function that the prompt begins.
// HumanEval's checker puts such a reply behind the prompt as it is, so "    return 1" needs its indentation.
func (t Tests) Trim(reply string) string {
	trimmed := content.Trim(reply)
	if t.Given == "" || len(pythonBlocks(trimmed)) > 0 || hasCommon(t.wantedNames(), definedNames(withoutTexts(trimmed))) {
		return trimmed
	}
	return content.Tidy(reply)
}

func pythonBlocks(reply string) []replytext.Block {
	return slices.DeleteFunc(replytext.PythonFences.Blocks(reply), func(b replytext.Block) bool {
		language, _, _ := strings.Cut(b.Language, " ") // as in ```python title="solution.py"
		language, _, _ = strings.Cut(language, ":")    // as in ```python:solution.py
		// A reply that was cut right after an opening fence must not hide the block before it.
		return !slices.Contains(pythonLanguages, language) || !b.Closed && strings.TrimSpace(b.Code) == ""
	})
}

// wantedNames returns the names that the tests may need of the reply.
func (t Tests) wantedNames() []string {
	if t.Names != nil {
		return t.Names
	}
	tests := t.Setup + "\n" + strings.Join(t.Asserts, "\n")
	ofTests := definedNames(tests)
	return slices.DeleteFunc(calledNames(tests), func(name string) bool { return slices.Contains(ofTests, name) })
}

// solutionRank is the lowest rank of a block that has a definition or reads input.
const solutionRank = 2

// rank is higher for a block that is more likely the solution. Its content weighs more than its language:
// `def f(x):` in a bare fence beats `print(f(1))` in one for Python.
func (t Tests) rank(b replytext.Block, earlier []replytext.Block, wanted []string) int {
	rank := 0
	// A block without a language often shows what the program prints.
	if b.Language != "" {
		rank++
	}
	if !t.IsProgram() {
		if definesOneOf(b.Code, wanted) {
			return rank + 2*solutionRank
		}
		// The tests can reach a name without calling it, as in `map(f, inputs)`.
		if definition.MatchString(b.Code) && !usesEarlierDefinition(b.Code, earlier) {
			return rank + solutionRank
		}
		return rank
	}
	if !readsInput.MatchString(b.Code) || fakesInput.MatchString(b.Code) {
		return rank
	}
	// A block that calls the main() of an earlier one shows its use. It counts only if no other block reads input.
	if usesEarlierDefinition(b.Code, earlier) {
		return rank + solutionRank
	}
	return rank + 2*solutionRank
}

// definesOneOf also finds a method, because a function of LeetCode is in the class Solution.
func definesOneOf(code string, names []string) bool {
	code = withoutTexts(code)
	if hasCommon(names, definedNames(code)) || hasCommon(names, firstGroups(assignment, code)) {
		return true
	}
	return strings.Contains(code, "class Solution") && slices.ContainsFunc(names, func(name string) bool { return strings.Contains(code, "def "+name) })
}

func usesEarlierDefinition(code string, earlier []replytext.Block) bool {
	unbound := unboundNames(code)
	return slices.ContainsFunc(earlier, func(b replytext.Block) bool { return hasCommon(unbound, definedNames(b.Code)) })
}

// withWhatItNeeds puts before code those earlier blocks without which it or the tests would raise a NameError.
func withWhatItNeeds(code string, earlier []replytext.Block, wanted []string) string {
	for _, b := range slices.Backward(earlier) {
		has := topLevelNames(code)
		missing := slices.DeleteFunc(append(unboundNames(code), wanted...), func(name string) bool { return slices.Contains(has, name) })
		// An earlier attempt is no part of the solution, also if only it has an import that both need.
		isAttempt := definesOneOf(b.Code, wanted) && definesOneOf(code, wanted) || readsInput.MatchString(b.Code) && readsInput.MatchString(code)
		if hasCommon(missing, definedNames(b.Code)) && !isReplacedMethod(b.Code, code) || !isAttempt && hasCommon(missing, topLevelNames(b.Code)) {
			code = b.Code + "\n" + code
			continue
		}
		// A block that quotes a whole function leaves out the imports above it.
		if hasCommon(missing, topLevelNames(b.Code)) {
			if above := aboveQuotation(b.Code, code); hasCommon(missing, topLevelNames(above)) {
				code = above + code
			}
		}
	}
	return code
}

// isReplacedMethod reports whether code has the class Solution, so that a function of the same name is not missing.
func isReplacedMethod(earlier, code string) bool {
	return strings.Contains(code, "class Solution") && slices.ContainsFunc(definedNames(earlier), func(name string) bool { return strings.Contains(code, "def "+name+"(") })
}

func topLevelNames(code string) []string {
	code = withoutTexts(code)
	_, imported := importsOf(code)
	return slices.Concat(definedNames(code), firstGroups(assignment, code), imported)
}

func hasCommon(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}
