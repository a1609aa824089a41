package handlers

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/worker"
)

// MethodAdmin forwards a command to the leader.
const MethodAdmin = cluster.MethodFree

// maxForward bounds a forwarded command and its answer, in bytes.
const maxForward = 3 << 20

type forwarded struct {
	name   string
	params []byte
}

func (f *forwarded) fields(c *wire.Codec) {
	c.String(&f.name, 64)
	c.Bytes(&f.params, maxForward)
}

// relay runs the leader's commands, here or wherever the leader is.
type relay struct {
	self      honeyant.NodeID
	control   rpc.Caller
	methods   api.Methods
	level     func() wire.Level
	known     func() *honeyant.Map
	leads     func() bool
	leaderNow func() honeyant.NodeID
	defects   *worker.Defects
}

type callingNodeKey struct{}

func withCaller(ctx context.Context, caller honeyant.NodeID) context.Context {
	return context.WithValue(ctx, callingNodeKey{}, caller)
}

// callerOf returns the machine on which a leader's command was given, as its certificate says.
// It is 0 outside such a command.
func callerOf(ctx context.Context) honeyant.NodeID {
	caller, _ := ctx.Value(callingNodeKey{}).(honeyant.NodeID)
	return caller
}

// run runs a command on this node, which leads.
func (r *relay) run(ctx context.Context, caller honeyant.NodeID, name string, params json.RawMessage) (any, error) {
	ctx = withCaller(ctx, caller)
	return job.Run(worker.WithDefects(ctx, r.defects), name, func(ctx context.Context) (any, error) { return r.methods[name](ctx, params) })
}

// toLeader wraps a leader's method so that any node can serve it.
func (r *relay) toLeader(name string) api.Method {
	return func(ctx context.Context, params json.RawMessage) (any, error) {
		if r.leads() {
			result, err := r.run(ctx, r.self, name, params)
			if !errors.Is(err, honeyant.NotLeader) {
				return result, err
			}
		}
		leader := r.leaderNow()
		if leader == 0 || leader == r.self {
			return nil, honeyant.E("node.Command", honeyant.Unavailable, "", errors.New("the colony has no metadata leader now; a quorum of its voters must be up"))
		}
		req, err := r.level().Encode((&forwarded{name: name, params: params}).fields)
		if err != nil {
			return nil, err
		}
		answer, err := r.control.Call(ctx, leader, MethodAdmin, req)
		if err != nil {
			return nil, err
		}
		return json.RawMessage(answer), nil
	}
}

// serve answers MethodAdmin.
func (r *relay) serve(ctx context.Context, peer honeyant.NodeID, _ rpc.Method, req []byte) ([]byte, error) {
	var f forwarded
	if err := wire.Receive(req, f.fields); err != nil {
		return nil, err
	}
	if r.methods[f.name] == nil {
		return nil, honeyant.E("node.Command", honeyant.Unsupported, f.name, errors.New("the leader does not know the command; is it older?"))
	}
	if honeyant.HasClientRights(r.known(), peer) && !clientMay(peer, f.name, f.params) {
		return nil, honeyant.ClientRefusal("")
	}
	if !r.leads() {
		return nil, errNewLeader(f.name)
	}
	result, err := r.run(ctx, peer, f.name, f.params)
	if err != nil {
		return nil, err
	}
	answer, err := json.Marshal(result)
	if err == nil && len(answer) > maxForward {
		err = honeyant.E("node.Command", honeyant.TooBig, f.name, errors.New("the answer is too large to forward; run the command on the leader"))
	}
	return answer, err
}

// Call runs a method with Go values on both sides.
func Call(ctx context.Context, method api.Method, params, result any) error {
	var raw json.RawMessage
	if params != nil {
		var err error
		if raw, err = json.Marshal(params); err != nil {
			return err
		}
	}
	answer, err := method(ctx, raw)
	if err != nil || result == nil {
		return err
	}
	if raw, err = json.Marshal(answer); err != nil {
		return err
	}
	return json.Unmarshal(raw, result)
}

// ask runs a leader's command from here.
func (r *relay) ask(ctx context.Context, name string, params, result any) error {
	return Call(ctx, r.toLeader(name), params, result)
}

// errNewLeader is for what a new leader cannot answer yet.
func errNewLeader(object string) error {
	return honeyant.E("node.Command", honeyant.Unavailable, object, errors.New("the leader has just changed; try again"))
}

// askFunc runs a command on the leader, with Go values on both sides.
type askFunc func(ctx context.Context, name string, params, result any) error

// patiently waits for the next leader if there is none, or it hangs; within leaderDeadline.
func (ask askFunc) patiently(ctx context.Context, name string, params, result any) error {
	ctx, cancel := context.WithTimeout(ctx, leaderDeadline)
	defer cancel()
	for {
		err := ask(ctx, name, params, result)
		if !errors.Is(err, honeyant.Unavailable) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(leaderDeadline / 10):
		}
	}
}
