package bucket

import (
	"context"
	"encoding/xml"
	"io"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// The calls for versions and locks are a GET or PUT with another query. The SDK's own would enlarge
// the daemon, lose the order between versions and delete markers, and send a checksum that many
// compatible servers refuse.

// maxDocument is more than a page of the longest keys takes.
const maxDocument = 8 << 20

// withQuery replaces a request's query and cuts a suffix off its path, before it is signed.
func withQuery(query url.Values, cut string) func(*s3.Options) {
	rewrite := func(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler) (middleware.FinalizeOutput, middleware.Metadata, error) {
		u := in.Request.(*smithyhttp.Request).URL
		u.Path = strings.TrimSuffix(u.Path, cut)
		u.RawPath = strings.TrimSuffix(u.RawPath, cut)
		u.RawQuery = query.Encode()
		return next.HandleFinalize(ctx, in)
	}
	return s3.WithAPIOptions(func(stack *middleware.Stack) error {
		return stack.Finalize.Insert(middleware.FinalizeMiddlewareFunc("Subresource", rewrite), "Signing", middleware.Before)
	})
}

// getDocument makes one attempt to read an XML subresource of the bucket.
func (c *Client) getDocument(ctx context.Context, query url.Values, into any) error {
	placeholder := "key" // the SDK demands one
	out, err := c.get(ctx, &s3.GetObjectInput{Bucket: &c.location.Bucket, Key: &placeholder}, withQuery(query, placeholder))
	if err != nil {
		return err
	}
	defer out.Body.Close()
	document, err := io.ReadAll(io.LimitReader(out.Body, maxDocument))
	if err != nil {
		return err
	}
	return xml.Unmarshal(document, into)
}
