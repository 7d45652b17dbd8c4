package job

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"focus/internal/client/downloads"
	"focus/internal/config/defaults"
	"focus/internal/fault/notice"
	"focus/internal/sandbox"
	"focus/internal/text/pyjson"
)

// Sandbox says how sandboxes are made. Its limits and downloads decide rewards, so they may not change at --resume.
type Sandbox struct {
	// Dir is a folder for their files and images, on a local disk with ext4 or XFS. Jobs can share it. Default:
	// focus/sandboxes in the user's cache.
	Dir string `yaml:"dir" resume:"free"`
	// Command is a list of words that starts focus as process 1 of a container, with its input and output
	// connected; see `focus help reference/sandbox`. Default: focus makes namespaces itself.
	Command []string `yaml:"command" resume:"free"`
	// Harbor rents the sandboxes through an environment of the Harbor in python.interpreter, such as `harbor: daytona`;
	// see `focus help reference/sandbox`.
	Harbor Harbor `yaml:"harbor,omitempty"`
	// Replace maps names of images to the ones to take in their place, also after FROM in a Dockerfile.
	// The name `*` stands for all others.
	Replace map[string]string `yaml:"replace" resume:"free"`
	// CacheGB is the size of the unpacked images that are kept. Those in use can exceed it. Downloads get as
	// much again. Default 50.
	CacheGB int64 `yaml:"cache_gb" resume:"free"`
	// Downloads says who may download in a terminal task, through a cache: `tests` is its setup, reference and
	// verifier, and `all` also the model; see `focus help sandbox`. Default `none`.
	Downloads string `yaml:"downloads" default:"none"`
	// Hosts are the only hosts to download from, such as `[example.org, "*.example.com"]`. Default: all public ones.
	Hosts []string `yaml:"hosts"`
	// MemoryMB limits the memory of one sandbox, unless its task does. Default 4096, at least 128.
	MemoryMB int64 `yaml:"memory_mb" default:"4096"`
	// DiskMB limits what one sandbox writes, unless its task does. Default: 1024 for `reward: tests`, and else 4096.
	DiskMB int64 `yaml:"disk_mb"`
	// Processes limits the processes and threads of one sandbox. Default 512, at least 32.
	Processes int `yaml:"processes" default:"512"`
}

// Harbor names an environment of Harbor.
type Harbor struct {
	// Type is a name such as daytona, modal or e2b, or a class of your own as module:Class.
	Type string `yaml:"type,short"`
	// Args are the options of the environment, such as `{auto_snapshot: true, override_cpus: 2}`.
	Args map[string]any `yaml:"args"`
}

// Config converts the job's section `sandbox` to the configuration of a host of sandboxes. notice gets lines about long
// work, and can be nil.
func (s Sandbox) Config(notice io.Writer) sandbox.Config {
	s = defaults.Fill(s)
	var harbor *sandbox.HarborConfig
	if s.Harbor.Type != "" {
		harbor = &sandbox.HarborConfig{Type: s.Harbor.Type, Args: pyjson.KeepFloatsIn(s.Harbor.Args)}
	}
	return sandbox.Config{
		Harbor: harbor,
		Dir:    s.Dir, Command: s.Command, Replace: s.Replace, Cache: s.CacheGB << 30, Notice: notice,
		Downloads: s.Downloads, Hosts: s.Hosts,
		Limits: sandbox.Limits{Memory: s.MemoryMB << 20, Disk: s.DiskMB << 20, Processes: s.Processes},
	}
}

// check reports the keys of the section `sandbox` whose values are not allowed. A limit of 0 stands for its default.
func (s Sandbox) check() error {
	const most = 1 << 30
	var errs []error
	for _, limit := range []struct {
		key          string
		value, least int64
	}{
		{"cache_gb", s.CacheGB, 1},
		{"memory_mb", s.MemoryMB, 128},
		{"disk_mb", s.DiskMB, 1},
		{"processes", int64(s.Processes), 32},
	} {
		if limit.value != 0 && (limit.value < limit.least || limit.value > most) {
			errs = append(errs, fmt.Errorf("sandbox.%s: %d is not from %d to %d", limit.key, limit.value, limit.least, most))
		}
	}
	return errors.Join(append(errs, s.checkDownloads(), s.checkHarbor())...)
}

// checkHarbor refuses the keys that a rented sandbox cannot honour.
func (s Sandbox) checkHarbor() error {
	if s.Harbor.Type == "" {
		if s.Harbor.Args != nil {
			return errors.New("sandbox.harbor.type: is missing: name an environment of Harbor, such as daytona")
		}
		return nil
	}
	var errs []error
	for _, key := range []struct {
		name, cure string
		given      bool
	}{
		{"command", "remove one of the two keys", s.Command != nil},
		{"disk_mb", "a provider counts the image too, so use sandbox.harbor.args.override_storage_mb", s.DiskMB != 0},
		{"processes", "Harbor has no such limit, so remove the key", s.Processes != 0},
		{"downloads: none", "a task has the network that it names, as in Harbor. With `downloads: tests` the model has none", s.Downloads == "none"},
	} {
		if key.given {
			errs = append(errs, fmt.Errorf("sandbox.%s: cannot be used with sandbox.harbor: %s", key.name, key.cure))
		}
	}
	return errors.Join(errs...)
}

func (s Sandbox) checkDownloads() error {
	switch s.Downloads {
	case sandbox.DownloadsTests, sandbox.DownloadsAll:
	case "", "none":
		if len(s.Hosts) > 0 {
			return errors.New("sandbox.hosts: it narrows the downloads, and the job allows none: add `downloads: tests` or `downloads: all`")
		}
	default:
		return fmt.Errorf("sandbox.downloads: %q is not none, tests or all", s.Downloads)
	}
	if s.Hosts != nil && len(s.Hosts) == 0 && s.downloads() {
		return errors.New("sandbox.hosts: the list is empty. Name the hosts, or remove the key to allow all public ones")
	}
	if err := downloads.Hosts(s.Hosts).Check(); err != nil {
		return fmt.Errorf("sandbox.hosts: %w", err)
	}
	return nil
}

func (s Sandbox) downloads() bool {
	return s.Downloads == sandbox.DownloadsTests || s.Downloads == sandbox.DownloadsAll
}

// downloadCounts adds up the downloads that the sandboxes of this process have asked for.
func (ss Sources) downloadCounts() (counts downloads.Counts) {
	seen := map[any]bool{} // sources can share an environment
	for _, s := range ss {
		if opener, ok := s.Env.Abilities().Terminal.(*sandbox.TaskOpener); ok && !seen[opener.Env] {
			seen[opener.Env] = true
			counts.Add(opener.Downloads())
		}
	}
	return counts
}

// warnOfUnusedDownloads warns if the job sets sandbox.downloads and has no terminal tasks, to which alone that key
// applies.
func (ss Sources) warnOfUnusedDownloads(p *Plan) {
	hasTerminal := func(s *Source) bool { return s.Env.Abilities().Terminal != nil }
	if p.Config.Sandbox.downloads() && !slices.ContainsFunc(ss, hasTerminal) {
		p.Warnings.WarnEach(notice.KeyUnused, "sandbox.downloads applies only to `env: terminal`, so nothing in this job can download")
	}
}
