// Package browser has the tests of focus view in a real browser. It is a module of its own, so that users of
// focus do not get its dependencies.
package browser
