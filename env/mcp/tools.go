package mcp

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"slices"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"focus/env"
	"focus/env/internal/toolpicture"
	"focus/env/remote"
	"focus/internal/turn/content"
	"focus/internal/turn/picture"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// list returns the tools of the MCP server, with their schemas as the server wrote them.
func (c *connection) list(ctx context.Context) (tools []rollout.ToolSchema, err error) {
	for cursor := ""; ; {
		r, err := c.session.ListTools(ctx, &sdk.ListToolsParams{Cursor: cursor})
		if err != nil {
			return nil, err
		}
		var page struct {
			Tools []struct {
				Name, Description string
				InputSchema       json.RawMessage
			}
		}
		if err := c.wire.last(&page); err != nil {
			return nil, err
		}
		for _, t := range page.Tools {
			tools = append(tools, rollout.ToolSchema{Name: t.Name, Description: t.Description, Parameters: t.InputSchema})
		}
		cursor = r.NextCursor
		if cursor == "" {
			return tools, nil
		}
	}
}

// call runs a tool on the MCP server.
func (c *connection) call(ctx context.Context, name string, arguments json.RawMessage) (remote.Result, error) {
	r, err := c.session.CallTool(ctx, &sdk.CallToolParams{Name: name, Arguments: arguments})
	if err != nil {
		return remote.Result{}, c.callError(name, arguments, err)
	}
	// Take the turn of a mistake only from _meta, because the model reads the content, and may have written it.
	named, _ := json.Marshal(r.Meta[scoring.MistakeKey]) // the value was read from JSON, so this cannot fail
	turn := scoring.MistakeTurn(named)
	said, err := c.contentOf(r, arguments)
	switch {
	case err != nil:
		return remote.Result{}, c.failure(remote.Broken, "read the result of "+name, err)
	case !r.IsError:
		return remote.Result{MistakeTurn: turn}.WithContentOf(said), nil
	}
	text := toolpicture.TextWithNotes(said)
	// The model reads the error as its own mistake, unless the text shows an outage or a hidden exception.
	return remote.Result{}, cmp.Or(c.cfg.ToolFailure(c.server, text, arguments), env.WithMistakeTurn(env.Refuse("%s", text), turn))
}

// callError turns the error of a tool call that has no result into a failure, or into a mistake that the model reads.
// The MCP SDK uses the codes from -32001 to -32005 for its own errors.
func (c *connection) callError(name string, arguments []byte, err error) error {
	e, ok := errors.AsType[*jsonrpc.Error](err)
	fromSDK := ok && e.Code <= -32001 && e.Code >= -32005
	switch {
	case !ok || fromSDK || e.Code == jsonrpc.CodeInvalidRequest:
		// The error comes from the connection or the protocol and not from the tool, so the model must not read it.
		return c.failure(remote.Lost, "call "+name, err)
	case e.Code == jsonrpc.CodeInvalidParams:
		// The model has written the arguments, so it reads the error and can try again.
		return &env.Refusal{Cause: env.CauseBadArguments, Text: e.Message}
	}
	return cmp.Or(c.cfg.Exception(c.server, e.Message, arguments), env.Refuse("%s", e.Message))
}

// contentOf returns the texts and the images of a tool's result, each in a line, and a placeholder for each other
// medium. If the result has no text, its structured content comes first. arguments are the arguments of the tool call.
func (c *connection) contentOf(r *sdk.CallToolResult, arguments []byte) (rollout.Message, error) {
	hasText := slices.ContainsFunc(r.Content, isText)
	var lines []rollout.Message
	if !hasText && r.StructuredContent != nil {
		var written struct{ StructuredContent json.RawMessage }
		if err := c.wire.last(&written); err != nil {
			return rollout.Message{}, err
		}
		lines = append(lines, rollout.Message{Content: string(written.StructuredContent)})
	}
	hasWords := hasText || r.StructuredContent != nil
	for _, part := range r.Content {
		// If the result has text, a link to a resource is left out, unless it stands for a medium such as an image.
		if link, isLink := part.(*sdk.ResourceLink); isLink && hasWords && !medium.MatchString(link.MIMEType) {
			continue
		}
		if line, ok := lineOf(part, arguments); ok {
			lines = append(lines, line)
		}
	}
	return content.Join(lines, "\n"), nil
}

var medium = regexp.MustCompile(`^(image|audio|video)/`)

func isText(part sdk.Content) bool {
	if embedded, ok := part.(*sdk.EmbeddedResource); ok {
		return embedded.Resource != nil && embedded.Resource.Text != ""
	}
	_, ok := part.(*sdk.TextContent)
	return ok
}

// lineOf returns what the model gets of one part of a result.
func lineOf(part sdk.Content, arguments []byte) (line rollout.Message, ok bool) {
	switch part := part.(type) {
	case *sdk.TextContent:
		line.Content = part.Text
	case *sdk.ImageContent:
		line = (&toolpicture.Unchecked{Data: part.Data, MediaType: part.MIMEType, Arguments: arguments}).Message()
	case *sdk.AudioContent:
		line.Content = "[audio: " + part.MIMEType + "]"
	case *sdk.ResourceLink:
		line.Content = "[resource: " + part.URI + "]"
	case *sdk.EmbeddedResource:
		switch r := part.Resource; {
		case r == nil:
			return line, false
		case r.Text != "":
			line.Content = r.Text
		case picture.Format(r.Blob) != "":
			line = (&toolpicture.Unchecked{Data: r.Blob, MediaType: picture.MediaType(r.Blob), Arguments: arguments}).Message()
		default:
			line.Content = "[resource: " + r.URI + "]"
		}
	default:
		return line, false
	}
	return line, true
}
