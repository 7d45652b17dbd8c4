package blame

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"focus/internal/text/lazyregexp"
)

// Evidence is what is known of one error. Whoever reads an error fills it in, and decides nothing. The Python worker
// sends it as JSON.
type Evidence struct {
	// Types has the class of the error and then its bases, each with its module unless it is built in.
	// It is empty for an error that is known only by its text.
	Types []string `json:"types"`
	// Text is its message.
	Text string `json:"text"`
	// Status is the status of an HTTP answer. If it is 0, the status is read from Text.
	Status int `json:"status"`
	// Errno is the name of an error of the system, such as ECONNREFUSED.
	Errno string `json:"errno"`
	// URL is the address of the failed request. If it is empty, the address is read from Text.
	URL string `json:"url"`
	// Stack says whose code ran, from the outermost call to the one that raised the error.
	Stack []Owner `json:"stack"`
	// Raised says that a raise statement in the innermost frame has made the error.
	Raised bool `json:"raised"`
	// InNetwork says that the stack has code that reads or writes a socket.
	InNetwork bool `json:"in_network"`
	// ImportRace says that the code has met a library that another thread was still importing.
	ImportRace bool `json:"import_race"`
	// MissingPackage says that an import has failed which the job's code has chosen.
	MissingPackage bool `json:"missing_package"`
	// MissingProgram is a program that the job's code has not found.
	MissingProgram string `json:"missing_program"`
	// MissingName says that the code of a tool uses a name which it has neither defined nor imported.
	MissingName bool `json:"missing_name"`

	// printed says that Text is any line of a program's output. Only the job's own patterns can rely on it.
	printed bool
	// ownProcess says that the process serves only this rollout.
	ownProcess bool
}

// Owner says who has written a piece of code.
type Owner string

// The owners.
const (
	OfJob     Owner = "job"
	OfLibrary Owner = "library"
	OfModel   Owner = "model"
)

// is reports whether the pattern matches the class of the error, or one of its bases.
func (e Evidence) is(types *lazyregexp.Regexp) bool {
	return slices.ContainsFunc(e.Types, types.MatchString)
}

// madeByModel reports whether the model's code has made the error up, so that its class and its text prove nothing.
func (e Evidence) madeByModel() bool {
	if len(e.Stack) == 0 || e.Stack[len(e.Stack)-1] != OfModel {
		return false
	}
	// A traceback has no source of such code. The system and drivers in C have no frame either, but their errors
	// have a number or a module.
	return e.Raised || e.Errno == "" && !strings.Contains(e.Types[0], ".")
}

func (e Evidence) isOfModelAPI(m Model) bool {
	return e.is(modelAPITypes) || m.hasNotWritten(modelAPIWords, e.reported())
}

// isDisputed reports whether the request alone can have caused the status of an error. The API of a model takes any
// text. If the model's own code has made the request, other calls of the tool may not use that service at all.
func (e Evidence) isDisputed(m Model) bool {
	hasStatus := e.Status == http.StatusUnauthorized || e.Status >= http.StatusInternalServerError
	return hasStatus && !e.isOfModelAPI(m) && !slices.Contains(e.Stack, OfModel)
}

// reported returns the message, unless its class shows that it can be a text of the model.
func (e Evidence) reported() string {
	if len(e.Types) == 0 && !e.printed || len(e.Types) > 0 && reportingTypes.MatchString(e.Types[0]) {
		return e.Text
	}
	return ""
}

// line returns the error as the last line of a traceback has it.
func (e Evidence) line() string {
	first, _, _ := strings.Cut(e.Text, "\n")
	if len(e.Types) == 0 {
		return first
	}
	return strings.TrimSuffix(e.Types[0]+": "+first, ": ")
}

var (
	// statusInText matches how urllib, requests, httpx, aiohttp and the SDKs of models word a status.
	statusInText = lazyregexp.New(`(?:HTTP Error |(?:Client|Server) error '|Error code: )([45]\d\d)\b|` +
		`\b([45]\d\d)(?:, message=| (?:Client|Server) Error: | .* \(path: /)`)
	// answerTypes matches the classes of libraries whose message begins with a status, and leadingStatus that status.
	answerTypes   = lazyregexp.New(`^[\w.]+\.\w*(HTTP|Status|Response|API)\w*Error$`)
	leadingStatus = lazyregexp.New(`^(?:HTTP Error |(?:Client|Server) error '|Error code: )?([45]\d\d)(?:[:, ]|$)`)
)

// withStatus returns the evidence with the status that its message names, if it had none.
func (e Evidence) withStatus(m Model) Evidence {
	var found []string
	switch {
	case e.Status != 0:
	case len(e.Types) == 0 && m.hasNotWritten(statusInText, e.reported()):
		found = statusInText.FindStringSubmatch(e.Text)
	case e.is(answerTypes) || e.is(modelAPITypes):
		found = leadingStatus.FindStringSubmatch(e.Text)
	}
	if found != nil {
		e.Status, _ = strconv.Atoi(cmp.Or(found[1:]...)) // the patterns take only digits
	}
	return e
}

// Lack is what a job must get before any rollout can work.
type Lack string

// What a job can lack.
const (
	Package Lack = "package"
	Program Lack = "program"
	// Name is the definition or the import of a name in its code.
	Name Lack = "name"
	// Key is a key that an API accepts, and credit for it.
	Key Lack = "key"
)

// Cure says what the user must do, if the code runs in a Python worker.
func (l Lack) Cure() string {
	switch l {
	case Package:
		return "Install the package, or set python.interpreter to a Python that has it"
	case Program:
		return "Install the program, or add its folder to PATH"
	case Name:
		return "Define or import the name in the tool's code"
	}
	return "Give your code a key that the API accepts, and that has credit"
}

// Finding is what an error of the job's code proves.
type Finding struct {
	// Verdict is Outage, Job or Policy.
	Verdict Verdict
	// Error is the line that proves a verdict other than Policy.
	Error string
	// Lacks is set with the verdict Job.
	Lacks Lack
	// Listed says that the verdict comes from the job's own [Outages].
	Listed bool
	// Disputed says that an Outage is the model's mistake after all if other calls work meanwhile; see [Ledger.Failed].
	Disputed bool
}

// Find returns who caused an error of the job's code. chain has the error and then its causes, and the
// outermost that proves something counts.
func (o Outages) Find(chain []Evidence, m Model) Finding {
	var at choice
	meantForModel := false
	for _, e := range chain {
		// The job's own lists come first, because its author knows the tools. If the model can cause an error,
		// then the causes of that error prove nothing either.
		if lists(o.Remove, o.RemoveText, e) {
			break
		}
		if lists(o.Add, o.AddText, e) {
			return Finding{Verdict: Outage, Error: e.line(), Listed: true}
		}
		if e.madeByModel() {
			continue // its cause can still be an outage
		}
		if !m.leavesToJob(e.MissingProgram) {
			e.MissingProgram = ""
		}
		e = e.withStatus(m)
		r := ruleFor(e, m)
		at.noteCaller(e)
		meantForModel = meantForModel || e.is(valueError)
		if r.service == Policy || r.weak && meantForModel {
			continue
		}
		verdict := r.service
		at.noteAddresses(e)
		if m.chose(at) || r.weak && m.named(at) {
			verdict = r.chosen
		}
		// The model's code can have a key of its own, or use a client of the job. One reply must not stop the job.
		if verdict == Job && at.caller == OfModel {
			return Finding{Verdict: Outage, Error: e.line()}
		}
		if verdict != Policy {
			return Finding{Verdict: verdict, Error: e.line(), Lacks: r.lacks, Disputed: verdict == Outage && e.isDisputed(m)}
		}
	}
	return Finding{Verdict: Policy}
}
