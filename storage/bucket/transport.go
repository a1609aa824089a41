package bucket

import (
	"context"
	"net"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	endpoints "github.com/aws/smithy-go/endpoints"
	"github.com/aws/smithy-go/middleware"

	"github.com/honeyant/honeyant/internal/host/uplink"
)

// newTransport speaks only HTTP/1.1, which closes the connection of a request that has timed out.
// HTTP/2 would send every retry over the same dead one.
func newTransport() *http.Transport {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableCompression: true, TLSHandshakeTimeout: attemptTimeout,
		MaxIdleConnsPerHost: idleConnections, IdleConnTimeout: idleTimeout, Protocols: new(http.Protocols), DialContext: dial}
	t.Protocols.SetHTTP1(true)
	return t
}

// dial keeps uploads to a bucket from delaying this machine's renewals.
func dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return uplink.Share(conn), nil
}

// Context keys for one attempt. Their values are bools.
type (
	acceptGzip struct{}
	dualStack  struct{}
)

// sender sets Accept-Encoding after the signature is made: Google rewrites that header before it
// checks the signature. It also reads the server's clock.
type sender struct {
	*http.Client
	clock *serverClock
}

// Do implements s3.HTTPClient.
func (s sender) Do(r *http.Request) (*http.Response, error) {
	r.Header.Set("Accept-Encoding", "identity")
	if r.Context().Value(acceptGzip{}) == true {
		r.Header.Set("Accept-Encoding", "gzip")
	}
	response, err := s.Client.Do(r)
	if err == nil {
		s.clock.note(response)
	}
	return response, err
}

// leaveEncodingToSender removes the SDK's own step, which precedes the signature.
func leaveEncodingToSender(stack *middleware.Stack) error {
	_, err := stack.Finalize.Remove("DisableAcceptEncodingGzip")
	return err
}

// resolver chooses between Amazon's usual host names, which have only IPv4, and its dual-stack
// ones. Those are not the default because a bucket policy may admit only IPv4 addresses.
type resolver struct{ s3.EndpointResolverV2 }

// ResolveEndpoint implements s3.EndpointResolverV2.
func (r resolver) ResolveEndpoint(ctx context.Context, p s3.EndpointParameters) (endpoints.Endpoint, error) {
	p.UseDualStack = new(ctx.Value(dualStack{}) == true)
	return r.EndpointResolverV2.ResolveEndpoint(ctx, p)
}
