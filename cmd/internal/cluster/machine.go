package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"focus/cmd/internal/job"
	"focus/env/python"
	"focus/internal/text/lazyregexp"
)

// maxPaths limits the paths that an owner lists. Beyond it, a folder stands for its entries.
const maxPaths = 20_000

var (
	// ofMachine matches variables that describe a machine or a process, and not the job.
	ofMachine = lazyregexp.New(`^(_|HOME|USER|LOGNAME|SHELL|TERM|LANG|TZ|HOSTNAME|DISPLAY|(OLD)?PWD|TE?MP(DIR)?|(LOCAL_)?(RANK|WORLD_SIZE)|PATH|VIRTUAL_ENV|` +
		`PYTHON.*|(FOCUS|LC|LD|XDG|SSH|SLURM|CONDA|CUDA|NCCL|MASTER|RAY)_.*|.*_NUM_THREADS|(?i:.*_proxy))$`)
	// ofClient matches variables that a library reads, such as OPENAI_API_KEY.
	ofClient       = lazyregexp.New(`^([A-Z0-9]+)_(API_KEY|API_BASE|BASE_URL)$`)
	quotedAbsolute = lazyregexp.New(`["'](/[\pL\w][\pL\w ./-]{0,200})`)
	// unlisted matches what no worker needs. Of .env, the variables are checked.
	unlisted = lazyregexp.New(`/(\.git|\.env|__pycache__)$|^/(proc|sys|dev)(/|$)`)
)

// machineOf describes what the job's code finds on the owner. A worker that lacked it could give other rewards.
func machineOf(ctx context.Context, l *job.Live, own notData) (python.Machine, error) {
	m, err := l.Python().Machine(ctx)
	if err != nil {
		return m, err
	}
	dir, err := realPath(".")
	text := string(l.Plan.Written())
	folders := []string{dir}
	for _, path := range usedSources(l, codeFiles(l)) {
		source, _ := os.ReadFile(path) // it is reported when the file is copied
		text += "\n" + string(source)
		folders = append(folders, filepath.Dir(path))
	}
	m.Variables = variablesIn(text, m.Variables)
	if len(m.Modules) > 0 { // only Python is watched
		for _, s := range l.Sources {
			text += string(s.First().Row)
		}
		m.Paths = append(pathsBelow(folders, own), pathsIn(text)...)
	}
	return m, err
}

// variablesIn returns the variables that a text names, of this process and of more.
func variablesIn(text string, more []string) []string {
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		more = append(more, name)
	}
	slices.Sort(more)
	return slices.DeleteFunc(slices.Compact(more), func(name string) bool {
		use := fmt.Sprintf(`["']%[1]s["']|(\$\{?|\benv\.)%[1]s\b`, regexp.QuoteMeta(name))
		if m := ofClient.FindStringSubmatch(name); m != nil {
			use += `|(import|from) ` + strings.ToLower(m[1])
		}
		if name != strings.ToUpper(name) || ofMachine.MatchString(name) {
			return true
		}
		used, _ := regexp.MatchString(use, text) // a name that is no UTF-8 is not used
		return !used
	})
}

// pathsBelow lists folders level by level, as [python.Machine] has them.
func pathsBelow(folders []string, own notData) (paths []string) {
	seen := map[string]bool{}
	roots := len(folders)
	for i := 0; i < len(folders); i++ {
		dir := folders[i]
		if seen[dir] {
			continue
		}
		seen[dir] = true
		entries, err := os.ReadDir(dir)
		if err != nil || i >= roots && len(paths)+len(folders)+len(entries) > maxPaths {
			paths = append(paths, dir)
			continue
		}
		paths = append(paths, dir+"/")
		for _, e := range entries {
			switch path := filepath.Join(dir, e.Name()); {
			case unlisted.MatchString(path):
			case e.IsDir() && job.PlainFile(filepath.Join(path, "pyvenv.cfg")) == nil && !own.has(path):
				folders = append(folders, path)
			default:
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// pathsIn returns the absolute paths in quotes that exist, and their folders. An empty folder has nothing to miss.
func pathsIn(text string) (paths []string) {
	for _, m := range quotedAbsolute.FindAllStringSubmatch(text, -1) {
		for path := filepath.Clean(m[1]); path != "/" && !unlisted.MatchString(path) && !slices.Contains(paths, path); path = filepath.Dir(path) {
			if entries, _ := os.ReadDir(path); len(entries) > 0 || job.PlainFile(path) != nil {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// hasVariables refuses a worker that lacks a variable which the job's code finds on the owner.
func (a *Assignment) hasVariables(ctx context.Context, host *python.Host) error {
	missing := slices.DeleteFunc(slices.Clone(a.Machine.Variables), func(name string) bool {
		_, set := os.LookupEnv(name)
		return set
	})
	if len(missing) == 0 {
		return nil
	}
	here, err := host.Machine(ctx) // the code may set them itself
	missing = slices.DeleteFunc(missing, func(name string) bool { return slices.Contains(here.Variables, name) })
	if err != nil || len(missing) == 0 {
		return err
	}
	return fmt.Errorf("the job uses variables that the coordinator has and this worker lacks: set %s here, to an empty value if it is not needed", strings.Join(missing, ", "))
}
