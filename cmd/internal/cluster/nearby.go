package cluster

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"focus/cmd/internal/job"
	"focus/internal/fault/notice"
	"focus/internal/text/lazyregexp"
)

// Limits of the files that are sent only because they lie near a program.
const maxNearBytes, maxNearEntries = 256 << 20, 5000

// readsFiles matches source code that may read a file, or start a program that does.
var readsFiles = lazyregexp.New(`(?i)\b(f?open|glob|listdir|scandir|pathlib|os\.path|sqlite3?|subprocess|system|fs|cat|grep|diff|cmp|source|dirname)\b|read_?(file|text|bytes|csv|json|parquet)|\b(np|numpy|torch)\.load|<\s*"?\$`)

// addForCommand adds the files in the folders of a command's scripts and in the working directory. focus
// cannot see that a program misses a file, and such a program could give wrong rewards. It refuses a job
// whose scripts may read a file that is not sent.
func addForCommand(p *job.Plan, data fileSet, key string, scripts, skip []string, own notData) error {
	var text []byte
	var folders []string
	for _, path := range scripts {
		source, _ := os.ReadFile(path) // it is reported when the file is copied
		text = append(text, source...)
		folders = append(folders, filepath.Dir(path))
	}
	omitted := data.addNear(append(folders, "."), skip, text, own)
	if omitted == "" {
		return nil
	}
	err := fmt.Errorf("%s: workers do not get %s, and focus cannot see whether the program misses it: name all that it reads in run.files, or only its script if it reads nothing", key, omitted)
	if len(p.Config.Run.Files) == 0 && readsFiles.Match(text) {
		return err
	}
	p.Warnings.WarnEach(notice.WorkerFiles, err.Error())
	return nil
}

// addNear adds folders level by level, without what is no data, virtual environments and the paths in skip. It describes
// the first path that it leaves out for its size, or that is private although the source names it.
func (s fileSet) addNear(folders, skip []string, source []byte, own notData) (omitted string) {
	var skipped []fs.FileInfo
	for _, path := range skip {
		skipped = append(skipped, job.FileOrFolder(path))
	}
	freeBytes := int64(maxNearBytes)
	seen := map[string]bool{}
	for i := 0; i < len(folders); i++ {
		entries, _ := os.ReadDir(folders[i]) // then the program cannot list it either
		for _, e := range entries {
			path, _ := realPath(filepath.Join(folders[i], e.Name())) // the assignment reports a lost working directory
			if _, sent := s[path]; sent || seen[path] {
				continue
			}
			seen[path] = true
			switch info := job.FileOrFolder(path); {
			case len(seen) > maxNearEntries:
				return cmp.Or(omitted, path+" (too many files)")
			case info == nil, e.Name() == "__pycache__", slices.ContainsFunc(skipped, func(other fs.FileInfo) bool { return os.SameFile(info, other) }):
			case job.PlainFile(filepath.Join(path, "pyvenv.cfg")) != nil, own.has(path):
			case private.MatchString(e.Name()):
				if named, _ := regexp.Match(`["'/\s]`+regexp.QuoteMeta(e.Name())+`\b`, source); named {
					omitted = cmp.Or(omitted, path+" (it may be secret)")
				}
			case info.IsDir():
				folders = append(folders, path)
			case info.Size() > min(freeBytes, maxFoundBytes):
				omitted = cmp.Or(omitted, path+" (too large)")
			case readable(path):
				s[path] = info.Size()
				freeBytes -= info.Size()
			}
		}
	}
	return omitted
}

func readable(path string) bool {
	f, err := os.Open(path)
	return err == nil && f.Close() == nil
}
