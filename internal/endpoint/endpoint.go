// Package endpoint ties the name of a remote method to the types of its request and its reply, so
// that the compiler checks each call and each handler.
//
// A method is a constant beside its types, in a file named endpoints.go:
//
//	const NodeShowMethod endpoint.Method[Target, ShowReply] = "node.show"
//
//	err := api.NodeShowMethod.Call(ctx, client.Call, api.Target{Node: "n1"}, &shown)
package endpoint

import "context"

// Transport carries a call as JSON. Nil params send no body, and a nil result ignores the reply.
// Only a Method, or a Transport that wraps another, calls one. A fake is one such function.
type Transport = func(ctx context.Context, method string, params, result any) error

// None is the request or the reply of a method that has none.
type None = struct{}

// Method is the name of a method that takes a Request and returns a Reply.
type Method[Request, Reply any] string

// Call sends a request, and decodes the answer into reply unless that is nil.
func (m Method[Request, Reply]) Call(ctx context.Context, via Transport, request Request, reply *Reply) error {
	if _, none := any(request).(None); none {
		return m.send(ctx, via, nil, reply)
	}
	return m.send(ctx, via, request, reply)
}

// Query is Call without a request. The handler gets the zero value.
func (m Method[Request, Reply]) Query(ctx context.Context, via Transport, reply *Reply) error {
	return m.send(ctx, via, nil, reply)
}

func (m Method[Request, Reply]) send(ctx context.Context, via Transport, params any, reply *Reply) error {
	if reply == nil { // a nil pointer would not be a nil result
		return via(ctx, string(m), params, nil)
	}
	return via(ctx, string(m), params, reply)
}
