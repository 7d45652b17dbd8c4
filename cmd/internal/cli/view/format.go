package view

import (
	"bytes"
	"encoding/json"
	"fmt"
	"html/template"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/host/account"
	"focus/internal/text/figures"
	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

// functions are those of the templates.
var functions = template.FuncMap{
	"text":      func(s any) string { return visible(fmt.Sprint(s)) },
	"count":     count,
	"short":     short,
	"reward":    figures.Reward,
	"mean":      meanOrNone,
	"label":     label,
	"value":     value,
	"fixed":     fixed,
	"percent":   percent,
	"plural":    plural,
	"took":      took,
	"id8":       func(id any) string { s := fmt.Sprint(id); return s[:min(8, len(s))] },
	"stop":      func(r rollout.StopReason) string { return r.Sentence() },
	"sign":      sign,
	"epoch":     epoch,
	"versions":  versions,
	"errorsOf":  func(e dataset.Entry) []dataset.RolloutError { return e.ErrorExcerpts() },
	"treeOf":    treeOf,
	"dropped":   whyDropped,
	"curves":    func(p *runPage, list []curve) charts { return charts{P: p, List: list} },
	"mark":      mark,
	"taskQuery": taskQuery,
	"quoted":    dataset.Quoted,
	"seconds":   func(micros int64) string { return took(float64(micros) / 1e6) },
	"account":   account.Describe,
	"sorting": func(p *runPage, key, name string) any {
		return struct {
			P         *runPage
			Key, Name string
		}{p, key, name}
	},
	"row":       func(p *runPage, r place) any { return rolloutRow{p, r} },
	"job":       indented,
	"unwrapped": unwrapped,
	"remarks":   remarksOf,
	"unfenced":  func(s string) string { return fenceMark.ReplaceAllString(s, "") },
	"deref":     func(x *float64) float64 { return *x },
	"abs":       math.Abs,
	"div":       func(a, b int) float64 { return float64(a) / float64(max(1, b)) },
}

// fenceMark matches a fence with its language, which only takes room in an excerpt.
var fenceMark = lazyregexp.New("```+[a-z]*")

// unwrapped returns the value of a JSON object with one key, such as {"answer": 36}. Other texts stay as they are.
func unwrapped(text string) string {
	if v := gjson.Parse(text); v.IsObject() && gjson.Valid(text) && len(v.Map()) == 1 {
		return v.Get("*").String()
	}
	return text
}

// indented writes JSON for a person.
func indented(raw json.RawMessage) string {
	var b bytes.Buffer
	if json.Indent(&b, raw, "", "  ") != nil {
		return string(raw)
	}
	return b.String()
}

// count writes a whole number with thin spaces between the thousands.
func count(n any) string {
	digits := fmt.Sprint(n)
	var out strings.Builder
	for i, d := range digits {
		if left := len(digits) - i; i > 0 && left%3 == 0 && digits[i-1] != '-' {
			out.WriteString("\u202f")
		}
		out.WriteString(string(d))
	}
	return out.String()
}

// short writes a number with three digits, or with all before its point. It is not for rewards; see [figures.Reward].
func short(x any) string {
	var v float64
	switch x := x.(type) {
	case float64:
		v = x
	case float32:
		v = float64(x)
	case *float64:
		if x == nil {
			return "none"
		}
		v = *x
	case *float32:
		return short(*x)
	case int:
		v = float64(x)
	}
	return figures.Short(v)
}

// fixed writes a number for a column, in which the decimal points are below each other.
func fixed(digits int, x any) string {
	v := 0.0
	switch x := x.(type) {
	case float64:
		v = x
	case float32:
		v = float64(x)
	case *float32:
		v = float64(*x)
	case *float64:
		if x == nil {
			return "none"
		}
		v = *x
	}
	unit := math.Pow10(digits)
	return strconv.FormatFloat(math.Round(v*unit)/unit+0, 'f', digits, 64) // adding 0 turns -0 into 0
}

// meanOrNone writes a mean reward, which may be missing, for a column.
func meanOrNone(x any) string {
	switch x := x.(type) {
	case float64:
		return figures.Mean(x)
	case *float64:
		if x != nil {
			return figures.Mean(*x)
		}
	}
	return "none"
}

// value writes a reward that may be missing.
func value(x *float64) string {
	if x == nil {
		return "none"
	}
	return figures.Reward(*x)
}

func percent(n, of any) string {
	a, b := number(n), number(of)
	if b == 0 {
		return "–"
	}
	share := 100 * a / b
	if share == math.Trunc(share) {
		return fmt.Sprintf("%.0f\u202f%%", share)
	}
	return fmt.Sprintf("%.1f\u202f%%", share)
}

func number(n any) float64 {
	v, _ := strconv.ParseFloat(fmt.Sprint(n), 64)
	return v
}

// plural writes a number with its noun.
func plural(n any, one string) string {
	if number(n) == 1 {
		return "1 " + one
	}
	return count(n) + " " + one + "s"
}

// took writes a time in seconds.
func took(seconds float64) string {
	switch {
	case seconds < 1:
		return fmt.Sprintf("%.0f ms", 1000*seconds)
	case seconds < 10:
		return fmt.Sprintf("%.1f s", seconds)
	}
	d := time.Duration(seconds * float64(time.Second)).Round(time.Second)
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%d min %d s", int(d.Minutes()), int(d.Seconds())%60)
	}
	return fmt.Sprintf("%d h %d min", int(d.Hours()), int(d.Minutes())%60)
}

// sign is the class of a number: good, bad or even.
func sign(x any) string {
	v := number(x)
	if p, ok := x.(*float32); ok {
		v = float64(*p)
	}
	switch {
	case v > 0:
		return "good"
	case v < 0:
		return "bad"
	}
	return "even"
}

// outcome shows how a rollout ended, in one character, as a class and in words.
type outcome struct{ Mark, Class, Words string }

func mark(e dataset.Entry) outcome {
	switch {
	case !e.Stop.Scored():
		return outcome{"!", "failed", string(e.Stop)}
	case !e.Scored:
		return outcome{"?", "none", "no reward"}
	case e.Success():
		return outcome{"+", "good", "reward " + figures.Reward(e.Reward)}
	}
	return outcome{"−", "bad", "reward " + figures.Reward(e.Reward)}
}
