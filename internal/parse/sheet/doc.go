// Package sheet reads tables as people and spreadsheets save them: any usual separator,
// titles and empty rows above the header, capitals in its names, local numbers and dates. Cells are
// given to the caller by column and row; errors name the line.
package sheet
