package s3

// Set-up scripts switch features off that are never on here, such as the block of public access.
// Such a request succeeds only if it asks for exactly the state that holds. It stores nothing.

import (
	"net/http"
	"strings"

	xml "github.com/minio/xxml"
	"github.com/rclone/gofakes3"
)

// offState is the document that switches a feature off.
type offState struct {
	root   string
	values map[string]string // all elements that it may have
}

var offStates = map[string]offState{
	"accelerate":     {"AccelerateConfiguration", map[string]string{"Status": "Suspended"}},
	"logging":        {"BucketLoggingStatus", nil},
	"notification":   {"NotificationConfiguration", nil},
	"requestPayment": {"RequestPaymentConfiguration", map[string]string{"Payer": "BucketOwner"}},
	"versioning":     {"VersioningConfiguration", map[string]string{"Status": "Suspended", "MfaDelete": "Disabled"}},
	"publicAccessBlock": {"PublicAccessBlockConfiguration",
		map[string]string{"BlockPublicAcls": "false", "IgnorePublicAcls": "false", "BlockPublicPolicy": "false", "RestrictPublicBuckets": "false"}},
}

// maxOffElements bounds the elements of such a document. One that has more switches something on.
const maxOffElements = 1000

// switchOff answers a change that no handler serves.
func (q *request) switchOff(op string, a *answer) error {
	deleted, deletes := strings.CutPrefix(op, "DELETE bucket ")
	set, sets := strings.CutPrefix(op, "PUT bucket ")
	off, known := offStates[set]
	switch {
	case deletes && unset[deleted] != "" && deleted != "object-lock": // S3 has no such request
		if err := q.understand(operation{}); err != nil {
			return err
		}
		return a.done(http.StatusNoContent)
	case !sets || !known:
		return a.unconfigured(op)
	}
	if err := q.understand(operation{takes: "body Skip-Destination-Validation"}); err != nil {
		return err
	}
	var asked struct {
		Elements []struct {
			XMLName xml.Name
			Content string `xml:",innerxml"`
		} `xml:",any"`
	}
	if err := q.decode(document{off.root, maxSetting, maxOffElements}, &asked); err != nil {
		return err
	}
	for _, e := range asked.Elements {
		want, allowed := off.values[e.XMLName.Local]
		if !allowed || !strings.EqualFold(strings.TrimSpace(e.Content), want) {
			return refuse(gofakes3.ErrNotImplemented, "%q can only switch the feature off, and %s asks for more; see: honeyant gateway help s3", op, e.XMLName.Local)
		}
	}
	return a.done(http.StatusOK)
}
