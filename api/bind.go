// This file binds handlers to the declarations of their methods.

package api

import (
	"context"

	"github.com/honeyant/honeyant/internal/endpoint"
)

// Binding is a method's name with its handler.
type Binding struct {
	Name string
	Run  Method
}

// Bind makes f the handler of m. The compiler checks that their types agree.
func Bind[P, R any](m endpoint.Method[P, R], f func(context.Context, P) (R, error)) Binding {
	return Binding{string(m), Typed(f)}
}

// Through returns the binding with a wrapper around its handler.
func (b Binding) Through(wrap func(Method) Method) Binding { return Binding{b.Name, wrap(b.Run)} }

// NewMethods returns a table of the bindings.
func NewMethods(bindings ...Binding) Methods {
	all := Methods{}
	all.Add(bindings...)
	return all
}

// Add enters the bindings into the table.
func (all Methods) Add(bindings ...Binding) {
	for _, b := range bindings {
		all[b.Name] = b.Run
	}
}
