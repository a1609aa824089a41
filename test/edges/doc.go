// Package edges takes values below, at and above each limit through the features of a real colony.
// Each call must work or be refused clearly, and the colony must stay well. Run it with make edges.
package edges
