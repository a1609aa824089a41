package parse

import "strings"

// Nearest returns the known word that a misspelt one probably means, or empty.
func Nearest(word string, known []string) string {
	best, found := 1+len(word)/3, ""
	for _, k := range known {
		if d := distance(strings.ToLower(word), k); d <= best && d < len(k) {
			best, found = d-1, k
		}
		if found == "" && len(word) >= 3 && strings.HasPrefix(k, word) {
			found = k
		}
	}
	return found
}

// distance counts the letters to change, add or take away between two words (Levenshtein).
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		diagonal := row[0]
		row[0] = i
		for j := 1; j <= len(b); j++ {
			next := diagonal
			if a[i-1] != b[j-1] {
				next = 1 + min(diagonal, row[j], row[j-1])
			}
			diagonal, row[j] = row[j], next
		}
	}
	return row[len(b)]
}
