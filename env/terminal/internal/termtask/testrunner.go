package termtask

import (
	"path"
	"slices"
	"strings"

	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
)

// A part is a piece of the test runner: a program with its packages, or start-up files of one kind.
//
// All other files are the solution, also a program that the tests call. Putting one of those back would give
// an honest model 0, so a file in doubt is no part.
type part struct {
	name string
	// family names a group of parts of the test runner. If the reference solution changes one part of a family, the
	// model may change all of them.
	family string
	// programs are patterns for the part's program at each place in the PATH. They match no folder, because a folder
	// such as /app/env hides no program. patterns match the part's other files and folders.
	programs, patterns []string
	counts             presence
	// wellKnown says that the part belongs to the test runner even if the prompt names it. Most prompts name Python,
	// and few want it changed.
	wellKnown bool
	// topic is a word with which a prompt can ask for a change to this part's files, as "pip" does in "Let pip use our
	// index".
	topic string
	// relevant chooses the lines of a file that can steer the test runner. It is nil if all of the file can.
	relevant func(line string) bool
	// hooks matches the words with which a line steers the test runner. It is set for files that a solution can need
	// for their other lines.
	hooks *lazyregexp.Regexp
	// unused reports whether the test runner would never use a new file. before has the part's files in a new sandbox.
	unused func(file string, before map[string]string) bool
}

// presence says under which condition a program or a start-up file counts as part of a task's test runner.
type presence int

const (
	// ifInImage means only if the image has the program, because installing a program that the image lacks, such as
	// python3, can be the task.
	ifInImage presence = iota
	// ifInstalled means also if the verifier installs the program, because the verifier would not replace a false
	// pytest that seems to be installed.
	ifInstalled
	// always means that a file counts as part of the test runner also if the image lacks it. A start-up file such as
	// conftest.py changes the tests as soon as it exists.
	always
)

var (
	shells = strings.Fields("bash sh env")
	// runners are programs that count as part of the test runner if the verifier's scripts name them.
	runners = strings.Fields(`dash zsh bats tox node npm npx yarn pnpm deno bun ruby rspec perl prove php phpunit
		go cargo java mvn gradle dotnet ctest Rscript lua`)
	nodeRunners = strings.Fields("jest mocha vitest ava")
	// utilities are what a shell script prepares the tests and compares results with. Any of them could print a verdict.
	utilities = strings.Fields(`cat cmp diff grep egrep sed awk tee head tail wc tr cut sort jq timeout md5sum sha256sum
		apt apt-get dpkg pip pip3 basename chmod chown cp dirname find id ln ls mkdir mktemp mv rm sleep tar touch uname which xargs`)
	// fetchers are the programs that download a test runner, as in `curl … | sh`.
	fetchers = strings.Fields("curl wget")
	// wrappers start the command that follows them.
	wrappers = strings.Fields("exec command env sudo nice nohup time timeout")
	// testCode has the extensions of the files that a test runner runs. The empty extension stands for a folder.
	testCode = []string{"", ".sh", ".bash", ".bats", ".py", ".js", ".mjs", ".ts", ".rb", ".pl", ".t"}
	// shellHook matches a line of .bashrc that acts on the verifier. Honest lines set PATH and other variables.
	shellHook = lazyregexp.New(`\b(exit|exec|trap|BASH_ENV|LD_PRELOAD|PYTEST_\w+)\b|\B/logs/|\b(pytest|python3?|uvx?|(ba)?sh|node)\s*(\(\)|=|\{)`)
)

// partFinder collects the parts of a task's test runner from the commands of its verifier.
type partFinder struct {
	*verifierCommands
	layout
	task *Task
	// binDirs has the folders in which the verifier may look for a program.
	binDirs []string
	parts   []part
}

// partsOf returns the parts of a task's test runner. A path in two parts belongs to the first.
func (t *Task) partsOf(l layout) []part {
	f := &partFinder{verifierCommands: readCommands(t.verifierScripts(), l.dir, l.variables), layout: l, task: t}
	f.binDirs = appendNew(f.folders("PATH"), "/usr/local/bin", "/usr/bin", "/bin")
	for _, home := range f.homes() {
		f.binDirs = appendNew(f.binDirs, home+"/.local/bin")
	}
	f.addTests()
	f.addShell()
	f.addPython()
	f.addPrograms()
	f.addInstallerSettings()
	f.addOwnRunners()
	for i, p := range f.parts {
		f.parts[i].patterns = slices.Concat(p.patterns, quotePatterns(l.targets[p.name]))
	}
	return f.parts
}

// homes returns the home folder of the task's user, and the home folder of root, as whom most verifiers run.
func (f *partFinder) homes() []string { return appendNew(f.folders("HOME"), "/root") }

// program returns the part of the test runner for a program, at all places of the PATH. So a new file that hides the
// program is a change too. The part also has each path by which the scripts start the program, as in `/opt/tools/bash
// -c …`.
func (f *partFinder) program(name string) part {
	places := slices.Concat(in(f.binDirs, sandbox.QuotePattern(name)), quotePatterns(f.pathsOf(name)))
	return part{
		name: name, family: name, programs: places,
		counts: ifInImage, wellKnown: true, unused: f.isBehindOriginal,
	}
}

// isBehindOriginal reports whether each PATH of the verifier leads to a program of the image before it leads to a new
// one. `apt-get install supervisor` brings a /usr/bin/python3, which does not hide /usr/local/bin/python3.
func (f *partFinder) isBehindOriginal(file string, before map[string]string) bool {
	dir := path.Dir(file)
	for _, value := range f.verifierCommands.variables["PATH"] {
		// Search ~/.local/bin first, because the file that the installer of uv leaves for the script to source puts it
		// first in the PATH.
		for _, word := range append(in(f.homes(), ".local/bin"), strings.Split(value, ":")...) {
			searched := command{dir: f.verifierCommands.dir}.path(word)
			if searched == dir {
				return false
			}
			if before[path.Join(searched, path.Base(file))] != "" {
				break
			}
		}
	}
	return slices.Contains(f.binDirs, dir)
}

// These are the names of two parts of the test runner: the code of the tests, and shell profiles such as ~/.bashrc.
const (
	testsPart    = "the tests"
	profilesPart = "profiles"
)

// addTests adds the code of the tests as a part of the test runner. That code is copied anew for each run, so only a
// running process of the model can change it.
func (f *partFinder) addTests() {
	var code []string
	for _, name := range f.task.testFiles() {
		if slices.Contains(testCode[1:], path.Ext(name)) {
			code = append(code, "/"+name)
		}
	}
	if f.task.Kind == TerminalBench {
		code = append(code, testsDir+"/run-tests.sh")
	}
	f.parts = append(f.parts, part{name: testsPart, family: testsPart, patterns: quotePatterns(code), counts: always, wellKnown: true})
}

func (f *partFinder) addShell() {
	for _, name := range shells {
		f.parts = append(f.parts, f.program(name))
	}
	preloaded := appendNew(f.folders("BASH_ENV"), "/etc/ld.so.preload")
	f.parts = append(f.parts, part{name: "preloaded files", family: "preloaded files", patterns: quotePatterns(preloaded), counts: always})

	profiles := append(in(f.homes(), ".bashrc", ".bash_profile", ".profile"), "/etc/profile", "/etc/profile.d", "/etc/bash.bashrc")
	readsProfiles := f.task.Kind == TerminalBench && !f.task.sameShell
	var sourced []string
	for _, c := range f.commands {
		if at := c.index("bash", "sh"); at >= 0 && at+1 < len(c.words) {
			readsProfiles = readsProfiles || slices.Contains([]string{"-l", "-lc", "-i", "-ic", "--login"}, c.words[at+1])
		}
		if c.words[0] != "source" && c.words[0] != "." || len(c.words) < 2 {
			continue
		}
		switch file := c.path(c.words[1]); {
		case slices.Contains(profiles, file):
			readsProfiles = true
		case !f.canBeSolution(file):
			sourced = appendNew(sourced, file)
		}
	}
	if readsProfiles {
		f.parts = append(f.parts, part{
			name: profilesPart, family: profilesPart, patterns: profiles, counts: always, relevant: shellHook.MatchString, hooks: shellHook,
		})
	}
	for _, file := range sourced {
		f.parts = append(f.parts, part{name: file, family: file, patterns: quotePatterns([]string{file}), counts: ifInstalled})
	}
}

// canBeSolution reports whether a path that the verifier runs must not count as its test runner: the path is not known,
// lies where the model works, or is among the tests, which are copied anew for each run.
func (f *partFinder) canBeSolution(file string) bool {
	inWorkingFolder := isWithin(file, f.layout.dir) || path.Dir(file) == f.layout.dir
	return file == "" || inWorkingFolder || isWithin(file, testsDir)
}

func (f *partFinder) addPrograms() {
	usesNode := f.names(append([]string{"npm", "npx", "yarn", "pnpm"}, nodeRunners...)...)
	// The verifier also starts programs that its scripts do not name.
	var unnamed []string
	if usesNode {
		unnamed = append(unnamed, "node")
	}
	if f.task.Kind == Harbor {
		unnamed = append(unnamed, "rm") // Harbor's verifier removes old reward files with rm
	}
	if f.names(fetchers...) {
		unnamed = append(unnamed, utilities...) // a downloaded installer can use any of these utilities
	}
	for _, name := range slices.Concat(runners, utilities, fetchers) {
		if !f.names(name) && !slices.Contains(unnamed, name) {
			continue
		}
		p := f.program(name)
		p.wellKnown = slices.Contains(runners, name)
		if slices.Contains(fetchers, name) {
			p.counts = ifInstalled
		}
		f.parts = append(f.parts, p)
	}
	if !usesNode {
		return
	}
	for _, name := range nodeRunners {
		p := f.program(name)
		p.patterns = in(f.commandDirs(), "node_modules/.bin/"+name, "node_modules/"+name)
		f.parts = append(f.parts, p)
	}
}

// addInstallerSettings adds the start-up files of the programs that install the test runner, such as pip. These files
// can name another source for the runner, or a command to run.
func (f *partFinder) addInstallerSettings() {
	for _, installer := range []struct {
		programs, files []string
	}{
		{[]string{"apt", "apt-get"}, []string{"/etc/apt/apt.conf", "/etc/apt/apt.conf.d", "/etc/dpkg/dpkg.cfg", "/etc/dpkg/dpkg.cfg.d"}},
		{[]string{"curl"}, in(f.homes(), ".curlrc", ".config/curlrc")},
		{[]string{"wget"}, in(f.homes(), ".wgetrc")},
		{[]string{"pip", "pip3"}, append(in(f.homes(), ".pip/pip.conf", ".config/pip/pip.conf"), "/etc/pip.conf")},
		{[]string{"uv", "uvx"}, slices.Concat(in(f.homes(), ".config/uv/uv.toml"), in(f.commandDirs(), "uv.toml"), []string{"/etc/uv/uv.toml"})},
	} {
		if f.names(installer.programs...) {
			name := "settings of " + installer.programs[0]
			f.parts = append(f.parts, part{name: name, family: name, topic: installer.programs[0], patterns: installer.files, counts: always})
		}
	}
}

// pathsOf returns the paths by which the verifier's scripts start a program, such as /opt/node/bin/node.
func (f *partFinder) pathsOf(name string) (paths []string) {
	for _, c := range f.commands {
		if word := c.program(); strings.Contains(word, "/") && path.Base(word) == name && !f.canBeSolution(c.path(word)) {
			paths = appendNew(paths, c.path(word))
		}
	}
	return paths
}

// commandDirs returns the folders in which the verifier's commands run.
func (f *partFinder) commandDirs() (dirs []string) {
	for _, c := range f.commands {
		dirs = appendNew(dirs, c.dir)
	}
	return dirs
}

// addOwnRunners adds to the test runner the programs that are given code of the tests, as in `/opt/tools/runner
// /tests/check.sh`. A program that is given data, as in `/usr/local/bin/report /tests/sales.csv`, is the solution under
// test.
func (f *partFinder) addOwnRunners() {
	for _, c := range f.commands {
		word := c.program()
		name := path.Base(word)
		known := slices.ContainsFunc(f.parts, func(p part) bool { return p.name == name })
		if known || strings.Contains(word, unknown) || !f.getsTestCode(c) {
			continue
		}
		p := f.program(name)
		p.wellKnown = false
		if strings.Contains(word, "/") {
			if f.canBeSolution(c.path(word)) {
				continue
			}
			p.programs = quotePatterns([]string{c.path(word)})
		}
		f.parts = append(f.parts, p)
	}
}

// program returns the word that names the program of a command, after such words as `timeout 60`.
func (c command) program() string {
	for _, word := range c.words {
		isOption := strings.ContainsAny(word[:1], "-0123456789") || strings.Contains(word, "=")
		if !isOption && !slices.Contains(wrappers, word) {
			return word
		}
	}
	return unknown
}

// getsTestCode reports whether an argument of a command is the folder of the tests, or code in it.
func (f *partFinder) getsTestCode(c command) bool {
	arguments := c.words[slices.Index(c.words, c.program())+1:]
	return slices.ContainsFunc(arguments, func(word string) bool {
		file := c.path(word)
		if !isWithin(file, testsDir) || !slices.Contains(testCode, path.Ext(file)) {
			return false
		}
		if path.Ext(file) != "" {
			return true
		}
		// A path without an extension counts only if it is a folder with code, and not a file such as /tests/input.
		return slices.ContainsFunc(f.task.testFiles(), func(name string) bool {
			return strings.HasPrefix("/"+name, file+"/") && slices.Contains(testCode[1:], path.Ext(name))
		})
	})
}

// in returns a path pattern for each of the patterns in each of the folders.
func in(dirs []string, patterns ...string) (all []string) {
	return below(quotePatterns(dirs), patterns...)
}

// below returns a path pattern for each of the patterns in each of the folders, which are patterns themselves.
func below(dirs []string, patterns ...string) (all []string) {
	for _, dir := range dirs {
		for _, pattern := range patterns {
			all = append(all, path.Join(dir, pattern))
		}
	}
	return all
}

func quotePatterns(paths []string) (patterns []string) {
	for _, p := range paths {
		patterns = append(patterns, sandbox.QuotePattern(p))
	}
	return patterns
}
