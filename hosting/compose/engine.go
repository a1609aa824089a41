// This file is the client of Docker's engine. It removes no volume, and no image that has another
// name or a container.

package compose

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/host/socket"
)

// askDeadline bounds a question to the engine.
const askDeadline = 20 * time.Second

var errAbsent = errors.New("the engine does not have it")

// engineAddress also reports whether the environment names the socket.
func engineAddress() (path string, named bool) {
	path, named = strings.CutPrefix(os.Getenv("DOCKER_HOST"), "unix://")
	if !named {
		path = engineSocket
	}
	return path, named
}

// request returns a successful answer, whose body the caller must close.
func request(ctx context.Context, method, target string, body []byte) (*http.Response, error) {
	path, _ := engineAddress()
	resp, err := socket.New(path, socket.Options{BodyType: "application/json"}).Do(ctx, method, target, body)
	if failed, ok := errors.AsType[*url.Error](err); ok { // its URL means nothing to a person
		return nil, failed.Err
	}
	if err != nil || resp.StatusCode < http.StatusMultipleChoices {
		return resp, err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return nil, errAbsent
	}
	return nil, responseError(resp)
}

// ask decodes the answer into result, unless that is nil.
func ask(ctx context.Context, method, target string, result any) error {
	ctx, cancel := context.WithTimeout(ctx, askDeadline)
	defer cancel()
	resp, err := request(ctx, method, target, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if result == nil {
		return nil
	}
	return json.NewDecoder(resp.Body).Decode(result)
}

// inspect returns nil if the engine has no such object.
func inspect[T any](ctx context.Context, target string) (found *T, _ error) {
	err := ask(ctx, http.MethodGet, target, &found)
	if errors.Is(err, errAbsent) {
		return nil, nil
	}
	return found, err
}

// Ping fails unless the engine answers.
func Ping(ctx context.Context) error { return ask(ctx, http.MethodGet, "/_ping", nil) }

// Engine is what it says of itself.
type Engine struct {
	LoggingDriver string // its default
	DriverStatus  [][]string
}

// AskEngine returns that.
func AskEngine(ctx context.Context) (e Engine, _ error) {
	err := ask(ctx, http.MethodGet, "/info", &e)
	return e, err
}

// UsesContainerd reports whether containerd stores its images.
func (e Engine) UsesContainerd() bool {
	return strings.Contains(fmt.Sprint(e.DriverStatus), "io.containerd.snapshotter")
}

// Image is an image that the engine has.
type Image struct {
	ID          string
	RepoDigests []string
	Created     string
	Size        int64
	RootFS      struct{ Layers []string }
	Config      struct {
		basics
		Healthcheck struct {
			Test                                    []string
			Interval, Timeout, StartPeriod, Retries int64
		}
		ExposedPorts   map[string]struct{}
		Labels         map[string]string
		OnBuild, Shell []string
		StopSignal     string
	}
}

// basics is the part of an image's configuration that 0.7.0 knows. Its sums depend on this order.
type basics struct {
	Volumes              map[string]struct{}
	Entrypoint, Cmd, Env []string
	User, WorkingDir     string
}

// FindImage returns nil if the engine has none of that name.
func FindImage(ctx context.Context, name string) (*Image, error) {
	return inspect[Image](ctx, "/images/"+url.PathEscape(name)+"/json")
}

// Built returns when it was made, or the zero time.
func (i *Image) Built() time.Time {
	at, _ := time.Parse(time.RFC3339Nano, i.Created) // the date is optional
	return at.UTC()
}

// Sum names the layers and the configuration, and is "" for nil. The ID would differ between
// Docker's two image stores.
func (i *Image) Sum() string {
	if i == nil {
		return ""
	}
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%q %+v", i.RootFS.Layers, i.Config)))
}

// Has reports whether a sum is the image's. A pin that 0.7.0 has stored covers only the basics.
func (i *Image) Has(sum string) bool {
	return sum == i.Sum() || i != nil && sum == fmt.Sprintf("%.16x", sha256.Sum256(fmt.Append(nil, i.RootFS.Layers, i.Config.basics)))
}

// Tag gives the image one more name, which has no tag of its own.
func (i *Image) Tag(ctx context.Context, name string) error {
	return ask(ctx, http.MethodPost, "/images/"+url.PathEscape(i.ID)+"/tag?tag=latest&repo="+url.QueryEscape(name), nil)
}

// ImageNames returns those that are one step below a prefix, with their tags.
func ImageNames(ctx context.Context, prefix string) (names []string, _ error) {
	var all []struct{ RepoTags []string }
	err := ask(ctx, http.MethodGet, "/images/json?filters="+url.QueryEscape(`{"reference":["`+prefix+`*"]}`), &all)
	for _, image := range all {
		for _, name := range image.RepoTags {
			if strings.HasPrefix(name, prefix) {
				names = append(names, name)
			}
		}
	}
	return names, err
}

// Untag takes a name from an image. The engine removes an image with its last one.
func Untag(ctx context.Context, name string) error {
	return ask(ctx, http.MethodDelete, "/images/"+url.PathEscape(name), nil)
}

// Volume is a volume of the engine or of a project's file.
type Volume struct {
	Name       string
	Driver     string
	Options    map[string]string `yaml:"driver_opts"`
	Mountpoint string
	Labels     map[string]string `yaml:"-"`
}

// FindVolume returns nil if the engine has none of that name.
func FindVolume(ctx context.Context, name string) (*Volume, error) {
	return inspect[Volume](ctx, "/volumes/"+url.PathEscape(name))
}

func (v *Volume) local() bool { return v.Driver == "" || v.Driver == "local" }

// Plain reports whether the engine keeps it in its own directory.
func (v *Volume) Plain() bool { return v.local() && v.Options["device"] == "" }

// Bound returns the directory of the machine that it stands for, or "".
func (v *Volume) Bound() string {
	if v.local() && strings.Contains(v.Options["o"], "bind") {
		return v.Options["device"]
	}
	return ""
}
