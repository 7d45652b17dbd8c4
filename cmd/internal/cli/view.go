package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/view"
	"focus/internal/fault/secret"
)

const viewAddress = "127.0.0.1:8090"

const viewKeyVariable = "FOCUS_VIEW_KEY"

func viewKey() string {
	return cmp.Or(secret.Getenv(viewKeyVariable), view.NewKey())
}

// watchRun shows the run in dir while it is played. The function that it returns ends this.
func watchRun(c *cobra.Command, addr, dir string) (func(), error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	toks := viewTokenizers{runs: []string{dir}}
	v, err := startView(addr, view.Config{Runs: []string{dir}, Key: viewKey(), Tokenizer: toks.byHash})
	if err != nil {
		return nil, fmt.Errorf("--view: %w", err)
	}
	c.PrintErrf("watch the run at %s\n", v.link(0))
	return func() {
		if err := v.close(); err != nil {
			printError(c.ErrOrStderr(), "--view: "+err.Error())
		}
		c.PrintErrf("to see the run again: focus view %s\n", dir)
	}, nil
}

func viewCommand() *cobra.Command {
	var addr, host, model string
	var open bool
	var parent int
	c := &cobra.Command{
		Use:   "view FOLDER…",
		Short: "Show runs in a browser: trajectories, tokens, trees and context compaction",
		Long: `View serves a local web page about one or more runs, also while they run: the rewards of each
task, what the model wrote, its tokens coloured by advantage or logprob, search trees, folds,
and two runs side by side.

A FOLDER is a run, or has runs up to three levels below it. Several runs open as a list, which also gets
the runs that begin later. The runs train-N of a training are one page, however often it has restarted,
also if you name only one of them. Its curves and figures leave out the steps that a rollback has undone.

Only this machine can reach the page, and only with the key in the printed address. To see it from
another machine, forward the port with ssh -L 8090:127.0.0.1:8090, or give --host-name if a proxy
uses another name. /metrics is for Prometheus, which sends the key as a bearer token. The key is a new
one each time, unless the environment variable FOCUS_VIEW_KEY has one, which is then not printed.

View looks for the tokenizer of a run in the folder that the run names, and in the Hugging Face cache.
If it is elsewhere, name it with --tokenizer. Without it, the messages are shown and not the tokens.`,
		Example: "  focus view runs/quickstart\n  focus view runs/a runs/b\n  focus view out/focus",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return refused(errors.New("name the folder of at least one run"))
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			toks := viewTokenizers{runs: args}
			if err := toks.add(c, model); err != nil {
				return refused(err)
			}
			cfg := view.Config{Runs: args, Key: viewKey(), HostName: host, Tokenizer: toks.byHash}
			if open {
				cfg.Key = ""
			}
			v, err := startView(addr, cfg)
			if err != nil {
				return refused(err)
			}
			c.PrintErrf("open %s (press Ctrl-C to stop)\n", v.link(parent))
			pollUntil(ctx, func() bool { return parent != 0 && os.Getppid() != parent })
			stop() // a second Ctrl-C ends the wait for the open pages
			return v.close()
		},
	}
	c.Flags().StringVar(&addr, "addr", viewAddress, "`host:port` of this machine to listen on; port 0 chooses a free port")
	c.Flags().StringVar(&host, "host-name", "", "another `name` that browsers use for this machine, for example behind a proxy")
	c.Flags().IntVar(&parent, "parent", 0, "end when the parent process, which has this `pid`, has ended")
	c.Flags().BoolVar(&open, "no-key", false, "let every user of this machine read the page")
	c.Flags().StringVar(&model, "tokenizer", "", "the `model` of the runs: its folder with tokenizer.json, or its name, such as Qwen/Qwen3-0.6B")
	return c
}

// viewer is a page that is served.
type viewer struct {
	address string
	key     string
	pages   *view.Server
	server  *http.Server
	done    chan error
}

// startView serves pages about runs. addr must belong to this machine alone.
func startView(addr string, cfg view.Config) (*viewer, error) {
	name, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("address %s: %w", addr, err)
	}
	if ip := net.ParseIP(strings.Trim(name, "[]")); name != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return nil, fmt.Errorf("address %s: only this machine may reach the page, so use 127.0.0.1 and forward the port", addr)
	}
	pages, err := view.New(cfg)
	if err != nil {
		return nil, err
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("%w; port 0 chooses a free port", err)
	}
	v := &viewer{
		address: "http://" + ln.Addr().String() + "/", key: cfg.Key, pages: pages, done: make(chan error, 1),
		server: &http.Server{Handler: pages, ReadHeaderTimeout: 10 * time.Second},
	}
	go func() { v.done <- v.server.Serve(ln) }()
	return v, nil
}

// link returns the address to print. parent is as for [printedKey].
func (v *viewer) link(parent int) string {
	if v.key == "" {
		return v.address
	}
	return v.address + "?key=" + printedKey(v.key, viewKeyVariable, parent)
}

func (v *viewer) close() error {
	v.pages.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if v.server.Shutdown(ctx) != nil {
		_ = v.server.Close() // a browser did not close its connection
	}
	err := <-v.done
	v.pages.Close()
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return &exit{ExitBroke, err}
}
