// Package docs holds the pages that `focus help` prints.
package docs

import (
	"embed"
	"io/fs"
)

//go:embed *.md guides/*.md reference/*.md
var pages embed.FS

// Pages returns the Markdown files for the program focus. Their names and contents can change in any release.
func Pages() fs.FS { return pages }
