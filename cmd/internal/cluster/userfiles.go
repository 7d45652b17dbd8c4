package cluster

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/bmatcuk/doublestar/v4"

	"focus/cmd/internal/job"
	"focus/internal/config"
	"focus/internal/text/lazyregexp"
)

// Limits of the files that workers get: of one that focus finds by itself, and of all.
const (
	maxFoundBytes = 64 << 20
	maxSentBytes  = 1 << 30
	maxSentFiles  = 20_000
)

var (
	// codeKey matches the keys of the sections that run the user's code.
	codeKey = lazyregexp.New(`^(mix\.)?(env|reward|player|value)\b`)
	// quoted matches a text in source code that can be a relative path.
	quoted = lazyregexp.New(`["'}]/?([\pL\w.][\pL\w ./-]{0,200})["']`)
	// private matches paths that are only sent if run.files names them.
	private   = lazyregexp.New(`(?i)(^|/)\.[^./]|secret|credential|passw|(\b|_|api)(token|keys?|creds|auth)(\b|_)|\.(pem|env|log)$`)
	installed = lazyregexp.New(`/(site|dist)-packages/`)
)

// fileSet has the sizes of files by their absolute paths.
type fileSet map[string]int64

func (s fileSet) add(path string) {
	if abs, err := realPath(path); err == nil {
		if info := job.PlainFile(abs); info != nil && info.Mode().IsRegular() {
			s[abs] = info.Size()
		}
	}
}

// realPath makes a path absolute as Python does: without the links that led to the working directory.
func realPath(path string) (string, error) {
	if filepath.IsAbs(path) {
		return filepath.Clean(path), nil
	}
	dir, err := syscall.Getwd()
	return filepath.Join(dir, path), err
}

// userFiles returns the files that workers get: the user's code, the data that it names, and run.files.
func userFiles(l *job.Live, run string) ([]string, error) {
	code := codeFiles(l)
	data := fileSet{}
	own := notDataOf(l.Plan, run)
	for _, path := range usedSources(l, code) {
		data.addNamedIn(path, own)
	}
	doc, err := config.Parse(l.Plan.File(), l.Plan.Written())
	if err != nil {
		return nil, err
	}
	commandKey := ""
	skip := []string{l.Plan.File()}
	doc.Rewrite(func(t config.Text) string {
		if program := strings.HasSuffix(t.Key, ".command") && t.Index == 0; codeKey.MatchString(t.Key) && !program {
			data.addNamed(".", []string{t.Value}, 0, own)
		}
		if codeKey.MatchString(t.Key) && strings.HasSuffix(t.Key, ".command") {
			commandKey = t.Key
		} else if strings.HasPrefix(strings.TrimPrefix(t.Key, "mix."), "tasks") || t.Key == "policy.urls_file" {
			found, _ := doublestar.FilepathGlob(t.Value, doublestar.WithFilesOnly()) // not every value is a pattern
			skip = append(skip, found...)
		}
		return t.Value
	})
	for _, pattern := range l.Plan.Config.Run.Files {
		if info := job.FileOrFolder(pattern); info != nil && info.IsDir() {
			pattern = filepath.Join(pattern, "**")
		}
		found, err := doublestar.FilepathGlob(pattern, doublestar.WithFilesOnly(), doublestar.WithNoHidden())
		if err != nil || len(found) == 0 {
			return nil, fmt.Errorf("run.files: there is no file %s", pattern)
		}
		base, _ := doublestar.SplitPattern(pattern) // what the pattern spells out, the user wants
		for _, path := range found {
			if !own.hasBelow(base, path) {
				data.add(path)
			}
		}
	}
	if commandKey != "" {
		if err := addForCommand(l.Plan, data, commandKey, usedSources(l, code), skip, own); err != nil {
			return nil, err
		}
	}
	maps.DeleteFunc(data, func(path string, _ int64) bool {
		_, isCode := code[path]
		return isCode
	})
	if l.Plan.Notice != nil && len(code)+len(data) > 0 {
		_, _ = fmt.Fprintf(l.Plan.Notice, "workers get %d of your source files and %s; run.files adds others\n", len(code), data)
	}
	maps.Copy(code, data)
	return slices.Sorted(maps.Keys(code)), code.fits()
}

// usedSources returns the source files that the job runs, without the files that only lie beside them.
func usedSources(l *job.Live, code fileSet) []string {
	used := slices.Collect(maps.Keys(l.Code()))
	return slices.DeleteFunc(slices.Sorted(maps.Keys(code)), func(path string) bool {
		return code[path] >= 1<<20 || !slices.ContainsFunc(used, func(name string) bool { return filepath.Base(name) == filepath.Base(path) })
	})
}

// codeFiles returns the user's source files, without installed packages and programs.
func codeFiles(l *job.Live) fileSet {
	all := fileSet{}
	loaded := l.Python().Files()
	for _, path := range l.Python().Paths() {
		if !readable(path) {
			continue // it only lies beside the job's files
		}
		all.add(path)
		for dir := filepath.Dir(path); dir != "/" && job.PlainFile(filepath.Join(dir, "__init__.py")) != nil; dir = filepath.Dir(dir) {
			all.add(filepath.Join(dir, "__init__.py"))
		}
	}
	for path := range l.Code() {
		inPath := filepath.Base(filepath.Dir(path)) == "bin" && (filepath.IsAbs(path) || job.PlainFile(filepath.Join(path, "../../pyvenv.cfg")) != nil)
		if loaded[path] == "" && !inPath {
			all.add(path)
		}
	}
	maps.DeleteFunc(all, func(path string, _ int64) bool { return installed.MatchString(path) })
	return all
}

// addNamedIn adds the files that a source file names in quotes, from its folder or the working directory.
func (s fileSet) addNamedIn(source string, own notData) {
	text, _ := os.ReadFile(source) // it is reported when the file is copied
	var names []string
	for _, m := range quoted.FindAllSubmatch(text, -1) {
		names = append(names, string(m[1]))
	}
	slices.Sort(names)
	names = slices.Compact(names)
	s.addNamed(filepath.Dir(source), names, 2, own)
	s.addNamed(".", names, 2, own)
}

// addNamed also looks in the folders among the names, for code such as here / "data" / "words.txt".
func (s fileSet) addNamed(dir string, names []string, depth int, own notData) {
	for _, name := range names {
		path := filepath.Join(dir, name)
		switch info := job.FileOrFolder(path); {
		case info == nil || private.MatchString(name) || filepath.IsAbs(name):
		case leadsToKernel(path), info.IsDir() && own.has(path):
		case info.IsDir() && depth > 0:
			s.addNamed(path, names, depth-1, own)
		case info.Size() <= maxFoundBytes:
			s.add(path)
		}
	}
}

func (s fileSet) fits() error {
	var total int64
	for _, size := range s {
		total += size
	}
	if total > maxSentBytes || len(s) > maxSentFiles {
		return fmt.Errorf("run.files: workers would get %d files with %d MiB, and the limits are %d and %d MiB: put large data on each machine, and name it by an absolute path", len(s), total>>20, maxSentFiles, maxSentBytes>>20)
	}
	return nil
}

func (s fileSet) String() string {
	var names []string
	for _, path := range slices.Sorted(maps.Keys(s)) {
		names = append(names, filepath.Base(path))
	}
	if len(names) == 0 {
		return "no data file"
	}
	if len(names) > 8 {
		names = append(names[:8], fmt.Sprintf("%d more", len(names)-8))
	}
	return "the data in " + strings.Join(names, ", ")
}
