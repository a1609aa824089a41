package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// Location names a bucket, or the part of it under a prefix.
type Location = honeyant.BucketLocation

// maxPrefix leaves room for names within the 1,024 bytes that S3 allows for a key.
const maxPrefix = 800

var (
	bucketName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]{1,253}[A-Za-z0-9]$`)
	regionName = lazyregexp.New(`^[A-Za-z0-9-]{1,63}$`)
	// These providers put the region into the host name.
	regionInHost = lazyregexp.New(`^(?:s3\.(?:dualstack\.)?([a-z0-9-]+)\.(?:amazonaws\.com|backblazeb2\.com|wasabisys\.com|scw\.cloud|io\.cloud\.ovh\.net)|([a-z0-9]+)\.your-objectstorage\.com)$`)
)

// IsURL reports whether text begins with s3://.
func IsURL(text string) bool { return len(text) >= 5 && strings.EqualFold(text[:5], "s3://") }

// Parse reads s3://BUCKET/PREFIX. Like the AWS command line, it takes the prefix literally, without
// percent-decoding. An endpoint without a scheme gets https. An empty region is derived from the
// endpoint. Kinds: Invalid.
func Parse(text, endpoint, region string) (Location, error) {
	l, err := parse(text, strings.TrimSpace(endpoint), strings.TrimSpace(region))
	if err != nil {
		return Location{}, honeyant.E("bucket.Parse", honeyant.Invalid, "", err)
	}
	return l, nil
}

// errKeyInURL does not repeat the URL, which would print the key.
var errKeyInURL = errors.New("do not put keys into the address; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")

func parse(text, endpoint, region string) (l Location, err error) {
	if !IsURL(text) {
		return l, errors.New("write the bucket as s3://BUCKET or s3://BUCKET/PREFIX, and name its server with --endpoint")
	}
	l.Bucket, l.Prefix, _ = strings.Cut(text[len("s3://"):], "/")
	if !bucketName.MatchString(l.Bucket) {
		if strings.Contains(text, "@") {
			return l, errKeyInURL
		}
		return l, fmt.Errorf("%q is not a bucket name: use three or more letters, digits, dots and hyphens, and name the server with --endpoint", l.Bucket)
	}
	if l.Prefix = strings.Trim(l.Prefix, "/"); l.Prefix != "" {
		ambiguous := func(part string) bool { return part == "" || part == "." || part == ".." }
		switch {
		case len(l.Prefix) > maxPrefix:
			return l, fmt.Errorf("the prefix is longer than %d bytes", maxPrefix)
		case !utf8.ValidString(l.Prefix), strings.ContainsFunc(l.Prefix, unicode.IsControl), slices.ContainsFunc(strings.Split(l.Prefix, "/"), ambiguous):
			return l, fmt.Errorf(`the prefix %q must be printable text without "//", "/./" or "/../"`, l.Prefix)
		}
		l.Prefix += "/"
	}
	if l.Endpoint, err = parseEndpoint(endpoint); err != nil {
		return l, err
	}
	if l.Region = cmp.Or(region, regionOf(l.Host())); !regionName.MatchString(l.Region) {
		return l, fmt.Errorf("%q is not a region such as eu-central-1", region)
	}
	return l, nil
}

func parseEndpoint(text string) (string, error) {
	switch {
	case text == "":
		return "", nil
	case strings.Contains(text, "@"):
		return "", errKeyInURL
	case !strings.Contains(text, "://"):
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.RawQuery != "" || u.Fragment != "" || strings.Trim(u.Path, "/") != "" {
		return "", fmt.Errorf("%q is not an endpoint: write https://HOST or http://HOST:PORT, without the bucket", text)
	}
	return u.Scheme + "://" + strings.ToLower(u.Host), nil
}

func regionOf(host string) string {
	if m := regionInHost.FindStringSubmatch(host); m != nil {
		return m[1] + m[2]
	}
	if strings.HasSuffix(host, ".r2.cloudflarestorage.com") || host == "storage.googleapis.com" {
		return "auto"
	}
	return "us-east-1"
}
