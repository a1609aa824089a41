package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/config"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse/saved"
)

// Credentials sign requests. Printing or logging them shows no key; JSON does.
type Credentials = honeyant.BucketCredentials

// Profile is what the user's environment says about S3. Any field may be empty.
type Profile struct {
	Credentials      Credentials
	Endpoint, Region string
	// Login names the way in which the profile gets its keys, if it has none of its own.
	Login string
}

// LoadProfile reads the AWS_* variables, then ~/.aws/credentials and ~/.aws/config. A profile named
// here overrides the keys in the variables. It never uses the network: a machine's own role would
// not work on the other machines of a colony. Kinds: Invalid.
func LoadProfile(ctx context.Context, name string) (Profile, error) {
	fail := func(err error) (Profile, error) {
		return Profile{}, honeyant.E("bucket.LoadProfile", honeyant.Invalid, "", err)
	}
	env := saved.Env
	named := cmp.Or(name, env("AWS_PROFILE"))
	keys, done, err := saved.AsUTF8(cmp.Or(env("AWS_SHARED_CREDENTIALS_FILE"), config.DefaultSharedCredentialsFilename()))
	if err != nil {
		return fail(err)
	}
	defer done()
	settings, done, err := saved.AsUTF8(cmp.Or(env("AWS_CONFIG_FILE"), config.DefaultSharedConfigFilename()))
	if err != nil {
		return fail(err)
	}
	defer done()
	file, err := config.LoadSharedConfigProfile(ctx, cmp.Or(named, "default"), func(o *config.LoadSharedConfigOptions) {
		o.CredentialsFiles, o.ConfigFiles = []string{keys}, []string{settings}
	})
	switch absent := errors.As(err, new(config.SharedConfigProfileNotExistError)); {
	case absent && named != "":
		return fail(fmt.Errorf("there is no profile %q in ~/.aws/credentials or ~/.aws/config", named))
	case !absent && err != nil:
		return fail(err)
	}
	p := Profile{
		Credentials: Credentials{AccessKey: env("AWS_ACCESS_KEY_ID"), SecretKey: env("AWS_SECRET_ACCESS_KEY"), SessionToken: env("AWS_SESSION_TOKEN")},
		Endpoint:    cmp.Or(env("AWS_ENDPOINT_URL_S3"), env("AWS_ENDPOINT_URL"), file.BaseEndpoint),
		Region:      cmp.Or(env("AWS_REGION"), env("AWS_DEFAULT_REGION"), file.Region),
	}
	if name != "" || p.Credentials == (Credentials{}) {
		p.Credentials = Credentials{AccessKey: file.Credentials.AccessKeyID, SecretKey: file.Credentials.SecretAccessKey, SessionToken: file.Credentials.SessionToken}
		switch {
		case file.RoleARN != "": // any keys are those that assume the role
			p.Credentials, p.Login = Credentials{}, "role_arn"
		case p.Credentials.AccessKey != "":
		case file.SSOSessionName != "" || file.SSOStartURL != "":
			p.Login = "single sign-on"
		case file.CredentialProcess != "":
			p.Login = "credential_process"
		}
	}
	if (p.Credentials.AccessKey == "") != (p.Credentials.SecretKey == "") {
		return fail(errors.New("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"))
	}
	return p, nil
}
