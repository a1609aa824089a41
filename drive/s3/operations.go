package s3

import (
	"net/http"
	"slices"
	"strings"

	"github.com/rclone/gofakes3"
)

// operation is one kind of request.
type operation struct {
	handle func(*call) error
	takes  string // the headers that it honours, without "X-Amz-"; "body" if it reads one
	public string // the action by which a policy allows it to anybody; "" if none can
}

const (
	conditions  = "If-Match If-None-Match "
	description = "Acl Tagging "
	origin      = "Copy-Source Copy-Source-If-Match Copy-Source-If-None-Match Copy-Source-If-Modified-Since Copy-Source-If-Unmodified-Since Source-Expected-Bucket-Owner "
)

// operations are named by method, target and subresources.
var operations = map[string]operation{
	"GET /":               {handle: (*call).listBuckets},
	"PUT bucket":          {handle: (*call).createBucket, takes: "body Acl"},
	"HEAD bucket":         {handle: func(c *call) error { return c.done(http.StatusOK) }, public: listBucket},
	"GET bucket":          {handle: (*call).listObjects, public: listBucket},
	"GET bucket location": {handle: (*call).getLocation, public: getLocation},
	"GET bucket versions": {handle: (*call).listVersions},
	"DELETE bucket":       {handle: (*call).deleteBucket},
	"POST bucket delete":  {handle: (*call).deleteObjects, takes: "body"},
	"POST bucket":         {handle: (*call).postObject, takes: conditions + description + "body"},

	"GET bucket acl":          {handle: (*call).getBucketACL},
	"PUT bucket acl":          {handle: (*call).putBucketACL, takes: "body Acl"},
	"GET bucket cors":         {handle: (*call).getCORS},
	"PUT bucket cors":         {handle: (*call).putCORS, takes: "body"},
	"DELETE bucket cors":      {handle: corsSetting.unset},
	"GET bucket lifecycle":    {handle: (*call).getLifecycle},
	"PUT bucket lifecycle":    {handle: (*call).putLifecycle, takes: "body " + transitionSize},
	"DELETE bucket lifecycle": {handle: (*call).deleteLifecycle},
	"GET bucket policy":       {handle: (*call).getPolicy},
	"PUT bucket policy":       {handle: (*call).putPolicy, takes: "body"},
	"DELETE bucket policy":    {handle: policySetting.unset},
	"GET bucket policyStatus": {handle: (*call).getPolicyStatus},
	"GET bucket tagging":      {handle: (*call).getBucketTags},
	"PUT bucket tagging":      {handle: (*call).putBucketTags, takes: "body"},
	"DELETE bucket tagging":   {handle: tagsSetting.unset},

	"GET object":             {handle: (*call).getObject, public: getObject},
	"HEAD object":            {handle: (*call).getObject, public: getObject},
	"GET object partNumber":  {handle: (*call).getObject, public: getObject},
	"HEAD object partNumber": {handle: (*call).getObject, public: getObject},
	"PUT object":             {handle: (*call).putObject, takes: conditions + description + origin + "body Metadata-Directive Tagging-Directive"},
	"DELETE object":          {handle: (*call).deleteObject, takes: "If-Match If-Match-Size If-Match-Last-Modified-Time"},
	"GET object attributes":  {handle: (*call).getAttributes},
	"GET object acl":         {handle: (*call).getObjectACL},
	"PUT object acl":         {handle: (*call).putObjectACL, takes: "body Acl"},
	"GET object tagging":     {handle: (*call).getObjectTags},
	"PUT object tagging":     {handle: (*call).putObjectTags, takes: "body"},
	"DELETE object tagging":  {handle: (*call).deleteObjectTags},

	"GET bucket uploads":             {handle: (*call).listUploads},
	"POST object uploads":            {handle: (*call).createUpload, takes: conditions + description},
	"PUT object partNumber uploadId": {handle: inUpload((*upload).putPart), takes: description + origin + "body Copy-Source-Range"},
	"GET object uploadId":            {handle: inUpload((*upload).listParts)},
	"POST object uploadId":           {handle: func(c *call) error { return c.findUpload().completeUpload() }, takes: conditions + description + "body Mp-Object-Size"},
	"DELETE object uploadId":         {handle: inUpload((*upload).abortUpload)},
}

// subresources select the operation of a read. It ignores other names, such as the "?v=17" that
// applications add to links. The last is MinIO's.
var subresources = strings.Fields(`abac accelerate acl analytics annotation attributes cors default-storage-class delete
	encryption intelligent-tiering inventory legal-hold lifecycle location logging metadataAnnotationTable
	metadataConfiguration metadataInventoryTable metadataJournalTable metadataTable metrics notification
	object-lock ownershipControls partNumber policy policyStatus publicAccessBlock renameObject replication
	requestPayment restore retention select session tagging torrent uploadId uploads versionId versioning
	versions website events`)

// parameters do not select the operation of a change. Any other name does, so that an unknown
// "PUT ?feature" never overwrites an object.
var parameters = strings.Fields(`bucket-region continuation-token delimiter encoding-type fetch-owner key-marker
	list-type marker max-buckets max-keys max-parts max-uploads part-number-marker prefix start-after
	upload-id-marker version-id-marker withUpdatedAt AWSAccessKeyId Expires Signature content-md5 content-type`)

// operation returns the request's name in operations.
func (q *request) operation() string {
	words := []string{q.r.Method, "object"}
	if q.bucket == "" {
		words[1] = "/"
	} else if q.key == "" {
		words[1] = "bucket"
	}
	for name := range q.query {
		switch {
		case slices.Contains(parameters, name), name == "versionId" && q.query.Get(name) == "null":
		case strings.HasPrefix(strings.ToLower(name), "x-"), strings.HasPrefix(name, "response-"):
		case q.reads() && !slices.Contains(subresources, name):
		default:
			words = append(words, name)
		}
	}
	slices.Sort(words[2:])
	return strings.Join(words, " ")
}

// anywhere are the headers that any request may have: they are checked for all, or ask for nothing
// that a client could miss.
var anywhere = strings.Fields(`Algorithm Api-Version Bypass-Governance-Retention Content-Sha256 Credential Date
	Decoded-Content-Length Expected-Bucket-Owner Expires Request-Payer Sdk-Checksum-Algorithm Security-Token
	Signature Signedheaders Storage-Class Te Trailer User-Agent`)

// storageClasses are all stored as STANDARD. The last only allows less safety, so it needs no
// refusal.
var storageClasses = []string{"", "STANDARD", "REDUCED_REDUNDANCY"}

var errStorageClass = &failure{http.StatusBadRequest, "InvalidStorageClass",
	"The only storage class is STANDARD. A directory's policy chooses copies and stores; see: honeyant policy"}

func (q *request) reads() bool { return q.r.Method == http.MethodGet || q.r.Method == http.MethodHead }

// understand refuses a request that asks for more than op does. A change with an unknown header of
// S3's is refused, since the header may ask for protection.
func (q *request) understand(op operation) error {
	// The newer SDKs name the operation, which shows that they mean another bucket and key.
	if id := q.query.Get("x-id"); q.key == "" && (strings.HasSuffix(id, "Object") || strings.Contains(id, "Part")) {
		return refuse(gofakes3.ErrInvalidRequest, "%s needs a key. %s", id, hostAdvice)
	}
	takes := strings.Fields(op.takes)
	for header, values := range q.r.Header {
		name, own := strings.CutPrefix(header, "X-Amz-")
		switch {
		case slices.Contains(takes, name), own && slices.Contains(anywhere, name):
		case strings.HasPrefix(header, metaPrefix), strings.HasPrefix(header, checksumPrefix):
		case own && strings.EqualFold(values[0], "false"):
		case q.reads() && !strings.HasPrefix(name, "Server-Side-Encryption"):
		case own, strings.HasPrefix(name, "If-"), name == "Content-Range":
			return refuse(gofakes3.ErrNotImplemented, "%s is not supported in this request.", header)
		}
	}
	for _, header := range []string{"X-Amz-Expected-Bucket-Owner", "X-Amz-Source-Expected-Bucket-Owner"} {
		if owner := q.r.Header.Get(header); owner != "" && owner != q.login.User {
			return denied("The bucket does not have the expected owner.")
		}
	}
	if !slices.Contains(storageClasses, q.r.Header.Get("X-Amz-Storage-Class")) {
		return errStorageClass
	}
	if q.r.ContentLength > 0 && !q.reads() && !slices.Contains(takes, "body") {
		return errBody
	}
	return nil
}
