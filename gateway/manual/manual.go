// Package manual is the gateway's manual, built into the program: `honeyant gateway help` finds
// pages by their names, by the stable codes of log messages, and by words in English and Japanese,
// without a network.
package manual

import (
	"embed"
	"io/fs"

	"github.com/honeyant/honeyant/internal/logcode"
	"github.com/honeyant/honeyant/internal/manual"
)

//go:embed pages/*.md
var pages embed.FS

// Pages lists all pages in the order of their names.
func Pages() (manual.Manual, error) {
	files, err := fs.Sub(pages, "pages")
	if err != nil {
		return nil, err
	}
	return manual.Read(files)
}

// Codes are pages for the codes, so that they are found by what they mean; they have no words of
// their own, so that others come first.
func Codes() manual.Manual {
	var all manual.Manual
	for _, e := range logcode.All() {
		all = append(all, manual.Page{Name: string(e.ID), Title: "log code " + string(e.ID) + " (" + e.Level + ")", Text: e.Meaning + "\n" + e.Do + "\nLogged by " + e.Source + "."})
	}
	return all
}
