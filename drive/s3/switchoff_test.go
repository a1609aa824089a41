package s3

import (
	"fmt"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/honeyant/honeyant/drive/users"
)

func TestWhatIsAlwaysOffCanBeSwitchedOff(t *testing.T) {
	s, ctx := serve(t), t.Context()
	for _, feature := range []string{"publicAccessBlock", "encryption", "ownershipControls", "website", "replication"} {
		s.same(s.signed("DELETE /pot?"+feature, ""), "204")
		s.same(s.signed("DELETE /none?"+feature, ""), "NoSuchBucket")
		s.same(s.do(s.request("DELETE /pot?"+feature, "")), "AccessDenied")
	}
	for _, c := range []struct{ feature, root, off, on string }{
		{"publicAccessBlock", "PublicAccessBlockConfiguration", "<BlockPublicAcls>false</BlockPublicAcls>", "<BlockPublicPolicy>true</BlockPublicPolicy>"},
		{"versioning", "VersioningConfiguration", "<Status>Suspended</Status>", "<Status>Enabled</Status>"},
		{"versioning", "VersioningConfiguration", "<MfaDelete>Disabled</MfaDelete>", "<MfaDelete>Enabled</MfaDelete>"},
		{"notification", "NotificationConfiguration", "", "<EventBridgeConfiguration/>"},
		{"logging", "BucketLoggingStatus", "\n", "<LoggingEnabled><TargetBucket>pot</TargetBucket></LoggingEnabled>"},
		{"accelerate", "AccelerateConfiguration", "<Status>Suspended</Status>", "<Status>Enabled</Status>"},
		{"requestPayment", "RequestPaymentConfiguration", "<Payer>BucketOwner</Payer>", "<Payer>Requester</Payer>"},
	} {
		put := func(inside string) string {
			return s.signed("PUT /pot?"+c.feature, fmt.Sprintf("<%s>%s</%[1]s>", c.root, inside))
		}
		s.same(put(c.off), "200")
		s.same(put(c.on), "NotImplemented")
		s.same(put(c.on+c.off), "NotImplemented")
		s.same(put("<"), "MalformedXML")
	}
	s.same(s.signed("DELETE /pot?object-lock", ""), "NotImplemented")
	s.same(s.signed("DELETE /pot/a?encryption", ""), "NotImplemented")
	s.same(s.signed("DELETE /pot?website", "", "X-Amz-Expected-Bucket-Owner", "otto"), "AccessDenied")

	suspend := &sdk.PutBucketVersioningInput{Bucket: bucket, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusSuspended}}
	s.same(code(s.PutBucketVersioning(ctx, suspend)), "OK")
	s.limit(users.Scope{ReadOnly: true})
	s.same(code(s.PutBucketVersioning(ctx, suspend)), "AccessDenied")
}

func TestPagesOfVersionsHaveBothMarkers(t *testing.T) {
	s := serve(t)
	s.put("a", "")
	s.put("b", "")
	in := &sdk.ListObjectVersionsInput{Bucket: bucket, MaxKeys: new(int32(1))}
	first := must(s.ListObjectVersions(s.Context(), in))
	if first.NextVersionIdMarker == nil {
		t.Fatal("a cut page has no NextVersionIdMarker")
	}
	in.KeyMarker, in.VersionIdMarker = first.NextKeyMarker, first.NextVersionIdMarker
	last := must(s.ListObjectVersions(s.Context(), in))
	s.same(fmt.Sprint(*in.VersionIdMarker, " ", *last.Versions[0].Key, " ", last.NextVersionIdMarker), "null b <nil>")
}
