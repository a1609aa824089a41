package s3

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/rclone/gofakes3"
)

var errFormPolicy = &failure{http.StatusBadRequest, "InvalidPolicyDocument",
	"The policy needs an expiration such as 2030-01-31T12:00:00Z, and conditions out of eq, starts-with and content-length-range."}

// condition is an operator and its two arguments.
type condition [3]string

func parseFormPolicy(text []byte) (expires time.Time, all []condition, err error) {
	var p map[string]json.RawMessage // the names are case-sensitive
	var conditions []json.RawMessage
	if json.Unmarshal(text, &p) != nil || len(p) != 2 || json.Unmarshal(p["expiration"], &expires) != nil || json.Unmarshal(p["conditions"], &conditions) != nil {
		return expires, nil, errFormPolicy
	}
	word := func(raw json.RawMessage) (text string) {
		if json.Unmarshal(raw, &text) != nil {
			return string(raw) // a number
		}
		return text
	}
	for _, raw := range conditions {
		var equal map[string]json.RawMessage
		var test []json.RawMessage
		switch {
		case json.Unmarshal(raw, &equal) == nil && len(equal) > 0:
			for name, value := range equal {
				all = append(all, condition{"eq", "$" + name, word(value)})
			}
		case json.Unmarshal(raw, &test) == nil && len(test) == 3:
			all = append(all, condition{strings.ToLower(word(test[0])), word(test[1]), word(test[2])})
		default:
			return expires, nil, errFormPolicy
		}
	}
	return expires, all, nil
}

// checkForm holds the fields against the policy, and returns the sizes that it allows.
func checkForm(policy []byte, fields map[string]string, now time.Time) (*sized, error) {
	expires, conditions, err := parseFormPolicy(policy)
	if err != nil {
		return nil, err
	}
	size := &sized{most: math.MaxInt64}
	covered := map[string]bool{"policy": true, "signature": true, "x-amz-signature": true, "awsaccesskeyid": true}
	for _, c := range conditions {
		if c[0] == "content-length-range" {
			least, err1 := strconv.ParseUint(c[1], 10, 63)
			most, err2 := strconv.ParseUint(c[2], 10, 63)
			if err1 != nil || err2 != nil {
				return nil, errFormPolicy
			}
			size.least, size.most = max(size.least, int64(least)), min(size.most, int64(most))
			continue
		}
		name, isField := strings.CutPrefix(strings.ToLower(c[1]), "$")
		if !isField || c[0] != "eq" && c[0] != "starts-with" {
			return nil, errFormPolicy
		}
		values := []string{fields[name]}
		if name == "content-type" && c[0] != "eq" { // browsers go by the last type of a list
			values = strings.Split(fields[name], ",")
		}
		for _, value := range values {
			if value != c[2] && (c[0] == "eq" || !strings.HasPrefix(value, c[2])) {
				return nil, denied(fmt.Sprintf("The form fails the policy's condition %q.", c))
			}
		}
		covered[name] = true
	}
	for name := range fields {
		if !covered[name] && !strings.HasPrefix(name, "x-ignore-") && checksums[http.CanonicalHeaderKey(name)] == nil {
			return nil, denied(fmt.Sprintf("The policy has no condition for the field %q.", name))
		}
	}
	if now.After(expires) {
		return nil, denied("The policy has expired.")
	}
	return size, nil
}

// sized fails as soon as a file is known to be outside a range of sizes.
type sized struct {
	io.Reader
	least, most, read int64
}

func (s *sized) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	switch s.read += int64(n); {
	case s.read > s.most:
		return 0, refuse(gofakes3.ErrEntityTooLarge, "The policy allows %d bytes at most.", s.most)
	case err == io.EOF && s.read < s.least:
		return 0, &failure{http.StatusBadRequest, "EntityTooSmall", fmt.Sprintf("The policy asks for %d bytes at least.", s.least)}
	}
	return n, err
}
