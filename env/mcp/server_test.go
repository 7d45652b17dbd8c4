package mcp_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"
	"go.uber.org/goleak"
)

// serveArgument makes the test program a server that speaks over its standard input.
const serveArgument = "serve-notes"

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == serveArgument {
		if err := newNotes(nil).Run(context.Background(), &sdk.StdioTransport{}); err != nil {
			os.Exit(1)
		}
		return
	}
	goleak.VerifyTestMain(m)
}

type word struct {
	Word string `json:"word" jsonschema:"the word to add"`
}

// newNotes returns a server with a list of words. Its state belongs to one session. The tool
// hang calls a function that returns late.
func newNotes(hang func(context.Context)) *sdk.Server {
	s := sdk.NewServer(&sdk.Implementation{Name: "notes", Version: "1"}, nil)
	var words []string
	sdk.AddTool(s, &sdk.Tool{Name: "note", Description: "Adds a word to the list."},
		func(_ context.Context, _ *sdk.CallToolRequest, a word) (*sdk.CallToolResult, any, error) {
			if a.Word == "" {
				return nil, nil, errors.New("the word is empty")
			}
			if a.Word == "wrong" || a.Word == "forbidden" {
				return &sdk.CallToolResult{Meta: sdk.Meta{"mistake_turn": "this"}, IsError: a.Word == "forbidden", Content: []sdk.Content{&sdk.TextContent{Text: "no"}}}, nil, nil
			}
			words = append(words, a.Word)
			return &sdk.CallToolResult{Content: []sdk.Content{&sdk.TextContent{Text: strings.Join(words, " ")}}}, nil, nil
		})
	sdk.AddTool(s, &sdk.Tool{Name: "hang", Description: "Has no end."},
		func(ctx context.Context, _ *sdk.CallToolRequest, _ struct{}) (*sdk.CallToolResult, any, error) {
			hang(ctx)
			return nil, nil, ctx.Err()
		})
	sdk.AddTool(s, &sdk.Tool{Name: "exit", Description: "Ends the program of the server."},
		func(context.Context, *sdk.CallToolRequest, struct{}) (*sdk.CallToolResult, any, error) {
			os.Stderr.WriteString("the battery is empty\n")
			os.Exit(3)
			return nil, nil, nil
		})
	return s
}

// site is an HTTP server that gives each session a list of its own.
type site struct {
	*httptest.Server
	// lost makes the server forget all sessions.
	lost atomic.Bool
	// breaks makes it do so when a call without an end begins.
	breaks atomic.Bool
	// client is the name of the last client.
	client atomic.Value
}

func newSite(t *testing.T) *site {
	s, ended := &site{}, make(chan struct{})
	var made sync.Map
	mcp := sdk.NewStreamableHTTPHandler(func(*http.Request) *sdk.Server {
		server := newNotes(func(ctx context.Context) {
			s.lost.Store(s.breaks.Load())
			select {
			case <-ctx.Done():
			case <-ended: // nobody cancels a call of a session that was lost
			}
		})
		made.Store(server, true)
		return server
	}, nil)
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.client.Store(r.UserAgent())
		if r.Header.Get("Mcp-Session-Id") != "" && s.lost.Load() {
			http.Error(w, "Session not found", http.StatusNotFound)
			return
		}
		mcp.ServeHTTP(w, r)
	}))
	t.Cleanup(func() {
		close(ended)
		for server := range made.Range {
			for session := range server.(*sdk.Server).Sessions() {
				_ = session.Close() // the client does not end a session that was lost
			}
		}
		s.Close()
	})
	return s
}
