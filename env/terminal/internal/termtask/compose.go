package termtask

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"focus/internal/task/taskfolder"
	"focus/internal/text/lazyregexp"
	"focus/internal/text/yamltext"
)

// service is the only service of a task's Docker Compose file.
type service struct {
	Build               build
	Image, User         string
	Command, Entrypoint commandLine
	Environment         assignments
	Healthcheck         composeHealthcheck
	Volumes             []string
	Dir                 string `yaml:"working_dir"`
	Memory              string `yaml:"mem_limit"`
	CPUs                string
	NetworkMode         string `yaml:"network_mode"`
	Networks            networkNames
	Deploy              struct {
		Resources struct{ Limits, Reservations resources }
	}
	Other map[string]any `yaml:",inline"`
}

type resources struct {
	Memory, CPUs string
	Devices      []any
}

// composeIgnored are the keys of a Docker Compose service that change nothing in a sandbox.
var composeIgnored = strings.Fields("container_name platform tmpfs stdin_open tty restart ports expose dns init labels pull_policy shm_size")

type build struct {
	Context, Dockerfile, Target string
	Args                        assignments
}

func (b *build) UnmarshalYAML(n *yaml.Node) error {
	type keys build
	b.Context = "."
	if n.Kind == yaml.ScalarNode {
		return n.Decode(&b.Context)
	}
	return n.Decode((*keys)(b))
}

// commandLine is a command, which a compose file gives as a list or as one line.
type commandLine []string

func (w *commandLine) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		*w = commandLine{"sh", "-c", n.Value + ` "$@"`, "sh"}
		return nil
	}
	return n.Decode((*[]string)(w))
}

// assignments are environment variables in a compose file, which gives them as an object or as a list of NAME=value.
type assignments map[string]string

func (a *assignments) UnmarshalYAML(n *yaml.Node) error {
	var list []string
	if n.Decode(&list) != nil {
		return n.Decode((*map[string]string)(a))
	}
	*a = assignments{}
	for _, entry := range list {
		if name, value, ok := strings.Cut(entry, "="); ok {
			(*a)[name] = value
		}
	}
	return nil
}

// harnessVariables replaces the variables that the harnesses give to a compose file: see
// terminal_bench/terminal/docker_compose_manager.py and harbor/environments/docker/docker-compose-build.yaml.
var harnessVariables = strings.NewReplacer("${T_BENCH_TEST_DIR}", testsDir, "${T_BENCH_CONTAINER_LOGS_PATH}", "/logs",
	"${T_BENCH_CONTAINER_AGENT_LOGS_PATH}", "/agent-logs", "${CONTEXT_DIR}", ".")

var variableReference = lazyregexp.New(`\$\$|\$\{(\w+)(:?-[^}]*)?\}`)

// expandVariables expands the references in a compose file's variables, and returns NAME=value in the order of the
// names. No variable of the host is read, so ${PORT:-80} is always 80, and ${API_KEY} is an error.
func expandVariables(values map[string]string) (all []string, err error) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		expand := func(reference string) string {
			if reference == "$$" {
				return "$"
			}
			_, fallback, ok := strings.Cut(strings.TrimSuffix(reference, "}"), "-")
			if !ok {
				err = needsHostVariable(name, reference)
			}
			return fallback
		}
		value := variableReference.ReplaceAllStringFunc(harnessVariables.Replace(values[name]), expand)
		all = append(all, name+"="+value)
	}
	return all, err
}

func needsHostVariable(name, reference string) error {
	return fmt.Errorf("%s needs %s of the host, and a sandbox gets no variable of the host", name, reference)
}

var sizeForm = lazyregexp.New(`^([\d.]+) ?([KMGT]?)I?B?$`)

// parseSize reads a number of bytes such as 2G. An empty text is 0.
func parseSize(text string) (int64, error) {
	errForm := fmt.Errorf("%q is no size such as 2G", text)
	m := sizeForm.FindStringSubmatch(strings.ToUpper(cmp.Or(strings.TrimSpace(text), "0")))
	if m == nil {
		return 0, errForm
	}
	n, err := strconv.ParseFloat(m[1], 64)
	if err != nil {
		return 0, errForm
	}
	unit := map[string]float64{"": 1, "K": 1 << 10, "M": 1 << 20, "G": 1 << 30, "T": 1 << 40}[m[2]]
	return int64(n * unit), nil
}

func readYAML(files fs.FS, name string, into any) error {
	text, err := taskfolder.Text(files, name)
	if err != nil {
		return err
	}
	if err := yamltext.Unmarshal([]byte(text), into); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func (t *Task) readCompose(files fs.FS, name string) error {
	var c struct {
		Services map[string]yaml.Node
		Networks composeNetworks
	}
	if err := readYAML(files, name, &c); err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(c.Services))
	if t.Kind == Harbor && !slices.Contains(names, "main") {
		// Harbor always adds the service main, so any other service is a second container.
		names = append(names, "main")
	}
	if len(names) > 1 && t.Kind == Harbor {
		return fmt.Errorf("%s: %w", name, needsRented("several containers ("+strings.Join(names, ", ")+")"))
	}
	if len(names) > 1 {
		return fmt.Errorf("%s: %w", name, unsupported("several containers ("+strings.Join(names, ", ")+")"))
	}
	for _, node := range c.Services {
		var s service
		if err := node.Decode(&s); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := cmp.Or(s.check(), t.readService(s), t.readServiceNetwork(s, c.Networks), t.readServiceFiles(s, files, path.Dir(name))); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (s service) check() error {
	if s.Deploy.Resources.Reservations.Devices != nil || s.Other["gpus"] != nil {
		return unsupported("GPUs")
	}
	for _, key := range slices.Sorted(maps.Keys(s.Other)) {
		if !slices.Contains(composeIgnored, key) {
			return unsupported("the key " + key)
		}
	}
	return nil
}

func (t *Task) readService(s service) error {
	env, errEnv := expandVariables(s.Environment)
	memory, errMemory := parseSize(cmp.Or(s.Deploy.Resources.Limits.Memory, s.Memory))
	cpus, errCPUs := s.cpus()
	t.env = append(t.env, env...)
	t.dir = s.Dir
	t.user = s.User
	t.serviceUser = s.User
	if check := s.Healthcheck.check(); check.command != "" && t.Kind == Harbor {
		// Harbor starts its container with `up --wait`. Terminal-Bench does not wait.
		t.health = append(t.health, check)
	}
	t.Limits.Memory = memory
	t.Limits.CPUs = cpus
	t.entrypoint = s.Entrypoint
	if s.Command != nil {
		t.command = nil
	}
	for _, word := range s.Command {
		t.command = append(t.command, strings.ReplaceAll(word, "$$", "$"))
	}
	return cmp.Or(errEnv, errMemory, errCPUs)
}

// readServiceFiles reads the image and the volumes of a compose file's service. dir is the folder of the compose file.
func (t *Task) readServiceFiles(s service, files fs.FS, dir string) error {
	for _, volume := range s.Volumes {
		from, to, _ := strings.Cut(volume, ":")
		to, _, _ = strings.Cut(to, ":")
		switch name := path.Join(dir, from); {
		case strings.Contains(from, "LOGS_PATH}"):
			// The harness collects logs through this volume. The sandbox has empty folders in its place.
		case strings.HasPrefix(from, ".") && path.IsAbs(to) && taskfolder.Has(files, name):
			t.copies = append(t.copies, fileCopy{files, name, to})
		default:
			return unsupported("the volume " + volume)
		}
	}
	if s.Build.Context == "" {
		if s.Image != "" {
			t.Image = Image{Ref: s.Image}
		}
		return nil
	}
	context, errContext := fs.Sub(files, path.Join(dir, harnessVariables.Replace(s.Build.Context)))
	args, err := expandVariables(s.Build.Args)
	t.Image = Image{Context: context, Dockerfile: path.Clean(cmp.Or(s.Build.Dockerfile, "Dockerfile")), Target: s.Build.Target, Args: args}
	if errContext != nil || !taskfolder.Has(context, t.Image.Dockerfile) {
		return errors.New("the Dockerfile of build is not in the task's folder")
	}
	return err
}
