// Package parse reads what people type and save: numbers with a point or a comma, money with a sign
// or a code, dates of several countries, misspelt words. What can mean two things is an error that
// says what to write, never a guess.
package parse
