// Package lightsail rents machines at Amazon Lightsail (cloud.Provider). A machine is known by its
// name, which is unique in its region; a list asks all regions, because it is the machine in the
// other region that is forgotten.
package lightsail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/lightsail"
	"github.com/aws/aws-sdk-go-v2/service/lightsail/types"
	"github.com/aws/smithy-go"
	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/parse/saved"
	"github.com/honeyant/honeyant/provision/cloud"
)

const (
	name         = "lightsail"
	firstRegion  = "us-east-1" // every region knows all others; this one is asked if the own one does not answer
	defaultImage = "ubuntu_24_04"
	callTime     = 30 * time.Second
	atOnce       = 6 // regions asked at the same time
)

// Provider is an AWS account. Safe for concurrent use.
type Provider struct {
	api    *lightsail.Client
	region string
}

// Open finds credentials and the region as all programs for AWS do: in the environment, in ~/.aws,
// or from the machine's role. Errors: Permission without credentials.
func Open(ctx context.Context) (*Provider, error) {
	const op = "lightsail.Open"
	cfg, err := loadConfig(ctx)
	if err != nil {
		return nil, honeyant.E(op, honeyant.Invalid, "configuration of AWS", err)
	}
	if _, err := cfg.Credentials.Retrieve(ctx); err != nil {
		return nil, honeyant.E(op, honeyant.Permission, "", errors.New("there are no credentials for AWS: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or run `aws configure`"))
	}
	p := &Provider{api: lightsail.NewFromConfig(cfg), region: cfg.Region}
	if p.region == "" {
		p.region = firstRegion
	}
	return p, nil
}

// loadConfig is the SDK's, for files and variables that were saved on any system.
func loadConfig(ctx context.Context) (aws.Config, error) {
	keys, done, err := saved.AsUTF8(cmp.Or(saved.Env("AWS_SHARED_CREDENTIALS_FILE"), config.DefaultSharedCredentialsFilename()))
	if err != nil {
		return aws.Config{}, err
	}
	defer done()
	settings, done, err := saved.AsUTF8(cmp.Or(saved.Env("AWS_CONFIG_FILE"), config.DefaultSharedConfigFilename()))
	if err != nil {
		return aws.Config{}, err
	}
	defer done()
	cfg, err := config.LoadDefaultConfig(ctx, config.WithHTTPClient(http.NewBuildableClient().WithTimeout(callTime)),
		config.WithSharedCredentialsFiles([]string{keys}), config.WithSharedConfigFiles([]string{settings}))
	found := cfg.Credentials
	cfg.Credentials = aws.CredentialsProviderFunc(func(ctx context.Context) (aws.Credentials, error) {
		c, err := found.Retrieve(ctx)
		c.AccessKeyID, c.SecretAccessKey, c.SessionToken = saved.Trim(c.AccessKeyID), saved.Trim(c.SecretAccessKey), saved.Trim(c.SessionToken)
		return c, err
	})
	return cfg, err
}

// Name returns the provider's.
func (*Provider) Name() string { return name }

// in lets a call go to a region.
func in(region string) func(*lightsail.Options) {
	return func(o *lightsail.Options) { o.Region = region }
}

// once lets a call be repeated only after a refusal for haste: others may have been carried out.
func once(o *lightsail.Options) {
	o.Retryer = retry.NewStandard(func(r *retry.StandardOptions) {
		r.Retryables = []retry.IsErrorRetryable{retry.RetryableErrorCode{Codes: retry.DefaultThrottleErrorCodes}}
	})
}

var version = lazyregexp.New(`_\d+_\d+$`)

// shortName is a bundle's name without its version: nano_ipv6_3_0 is nano-ipv6.
func shortName(bundle string) string {
	return strings.ReplaceAll(version.ReplaceAllString(bundle, ""), "_", "-")
}

// Plans are the bundles for Linux of a region.
func (p *Provider) Plans(ctx context.Context, region string) ([]cloud.Plan, error) {
	region, _ = p.place(region)
	if err := p.find(ctx, region); err != nil {
		return nil, err
	}
	all, err := p.bundles(ctx, region, false)
	if err != nil {
		return nil, err
	}
	var plans []cloud.Plan
	for _, b := range all {
		if !slices.Contains(b.SupportedPlatforms, types.InstancePlatformLinuxUnix) || len(b.SupportedAppCategories) > 0 {
			continue
		}
		plans = append(plans, cloud.Plan{
			ID: aws.ToString(b.BundleId), Name: shortName(aws.ToString(b.BundleId)), Region: region, VCPU: float64(aws.ToInt32(b.CpuCount)),
			MemoryGB: float64(aws.ToFloat32(b.RamSizeInGb)), DiskGB: float64(aws.ToInt32(b.DiskSizeInGb)),
			Monthly: dollars(b.Price), OnlyIPv6: b.PublicIpv4AddressCount != nil && *b.PublicIpv4AddressCount == 0,
		})
	}
	return plans, nil
}

func dollars(price *float32) advice.Money {
	cents := float64(int(aws.ToFloat32(price)*100 + 0.5)) // 3.5 as float32 is not always 3.5
	return advice.Money{Amount: cents / 100, Currency: "USD"}
}

func (p *Provider) bundles(ctx context.Context, region string, old bool) (all []types.Bundle, err error) {
	q := &lightsail.GetBundlesInput{IncludeInactive: aws.Bool(old)}
	for {
		page, err := p.api.GetBundles(ctx, q, in(region))
		if err != nil {
			return nil, fault("list the plans of", region, err)
		}
		all = append(all, page.Bundles...)
		if aws.ToString(page.NextPageToken) == "" {
			return all, nil
		}
		q.PageToken = page.NextPageToken
	}
}

// List asks all regions. One that does not answer does not hide the others.
func (p *Provider) List(ctx context.Context) ([]cloud.VM, error) {
	regions, err := p.regions(ctx)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex // guards what follows
	var all []cloud.VM
	var faults []error
	var g errgroup.Group
	g.SetLimit(atOnce)
	for _, r := range regions {
		g.Go(func() error {
			list, err := p.listRegion(ctx, string(r.Name))
			mu.Lock()
			defer mu.Unlock()
			all = append(all, list...)
			if err != nil {
				faults = append(faults, err)
			}
			return nil
		})
	}
	_ = g.Wait() // faults has them
	slices.SortFunc(all, func(a, b cloud.VM) int { return strings.Compare(a.Region+" "+a.Name, b.Region+" "+b.Name) })
	return all, errors.Join(faults...)
}

func (p *Provider) listRegion(ctx context.Context, region string) (list []cloud.VM, err error) {
	q := &lightsail.GetInstancesInput{}
	for {
		page, err := p.api.GetInstances(ctx, q, in(region))
		if region != p.region && closed(err) {
			return nil, nil
		}
		if region != p.region && hasCode(err, "AccessDeniedException", "AccessDenied") {
			return nil, &cloud.UnseenError{Region: region, Err: fault("list the machines of", region, err)}
		}
		if err != nil {
			return nil, fault("list the machines of", region, err)
		}
		for _, i := range page.Instances {
			list = append(list, machine(&i, region))
		}
		if aws.ToString(page.NextPageToken) == "" {
			break
		}
		q.PageToken = page.NextPageToken
	}
	if len(list) == 0 {
		return nil, nil
	}
	bundles, err := p.bundles(ctx, region, true)
	for i := range list {
		for _, b := range bundles {
			if aws.ToString(b.BundleId) == list[i].Plan {
				list[i].Monthly = dollars(b.Price)
			}
		}
	}
	return list, err
}

// closed reports whether a region does not know the account, whose credentials are good elsewhere:
// it never opted in there, so it has no machines there either.
func closed(err error) bool {
	return hasCode(err, "UnrecognizedClientException", "InvalidClientTokenId", "OptInRequired")
}

func hasCode(err error, codes ...string) bool {
	var api smithy.APIError
	return errors.As(err, &api) && slices.Contains(codes, api.ErrorCode())
}

func machine(i *types.Instance, region string) cloud.VM {
	m := cloud.VM{
		Provider: name, Region: region, ID: aws.ToString(i.Name), Name: aws.ToString(i.Name), Plan: aws.ToString(i.BundleId), Image: aws.ToString(i.BlueprintId),
		State: cloud.Unknown, Created: aws.ToTime(i.CreatedAt), User: aws.ToString(i.Username),
		Public: cloud.Addresses(append([]string{aws.ToString(i.PublicIpAddress)}, i.Ipv6Addresses...)...), Private: cloud.Addresses(aws.ToString(i.PrivateIpAddress)),
	}
	for _, t := range i.Tags {
		if aws.ToString(t.Key) == cloud.ColonyTag {
			m.Colony = aws.ToString(t.Value)
		}
	}
	if i.State != nil {
		states := map[string]cloud.State{"pending": cloud.Starting, "starting": cloud.Starting, "rebooting": cloud.Starting, "running": cloud.Running, "stopping": cloud.Stopped,
			"stopped": cloud.Stopped, "shutting-down": cloud.Ending, "terminated": cloud.Ending}
		if s, ok := states[aws.ToString(i.State.Name)]; ok {
			m.State = s
		}
	}
	return m
}

var zone = lazyregexp.New(`^(.*\d)([a-z])$`)

// place reads a region or a zone of it, such as eu-central-1 or eu-central-1b.
func (p *Provider) place(text string) (region, inZone string) {
	if text == "" {
		return p.region, ""
	}
	if m := zone.FindStringSubmatch(text); m != nil {
		return m[1], text
	}
	return text, ""
}

// Create orders an instance, in the first zone of its region that takes one if none is named.
func (p *Provider) Create(ctx context.Context, o cloud.Order) (cloud.VM, error) {
	region, inZone := p.place(o.Region)
	if inZone == "" {
		var err error
		if inZone, err = p.freeZone(ctx, region); err != nil {
			return cloud.VM{}, err
		}
	}
	image := cmp.Or(o.Image, defaultImage)
	var tags []types.Tag
	if o.Colony != "" {
		tags = []types.Tag{{Key: aws.String(cloud.ColonyTag), Value: &o.Colony}}
	}
	addresses := types.IpAddressTypeDualstack
	if strings.Contains(o.Plan, "_ipv6_") {
		addresses = types.IpAddressTypeIpv6
	}
	answer, err := p.api.CreateInstances(ctx, &lightsail.CreateInstancesInput{
		InstanceNames: []string{o.Name}, AvailabilityZone: &inZone, BlueprintId: &image, BundleId: &o.Plan, IpAddressType: addresses,
		// Lightsail appends it to a script of its own, so it is no file of cloud-init, and only one
		// line is safe.
		UserData: aws.String(cloud.Line(o.Script)),
		Tags:     tags,
	}, in(region), once)
	if err != nil {
		return cloud.VM{}, fault("make a machine", "", err)
	}
	for _, op := range answer.Operations {
		if op.Status == types.OperationStatusFailed {
			return cloud.VM{}, honeyant.E("make a machine", honeyant.Invalid, "", fmt.Errorf("%s %s", aws.ToString(op.ErrorCode), aws.ToString(op.ErrorDetails)))
		}
	}
	return cloud.VM{Provider: name, Region: region, ID: o.Name, Name: o.Name, Plan: o.Plan, Image: image, State: cloud.Starting, Created: time.Now()}, nil
}

func (p *Provider) freeZone(ctx context.Context, region string) (string, error) {
	if err := p.find(ctx, region); err != nil {
		return "", err
	}
	// A region may list only its own zones.
	answer, err := p.api.GetRegions(ctx, &lightsail.GetRegionsInput{IncludeAvailabilityZones: aws.Bool(true)}, in(region))
	if err != nil {
		return "", fault("list the zones of", region, err)
	}
	for _, r := range answer.Regions {
		for _, z := range r.AvailabilityZones {
			if string(r.Name) == region && aws.ToString(z.State) == "available" {
				return aws.ToString(z.ZoneName), nil
			}
		}
	}
	return "", honeyant.E("make a machine in", honeyant.Invalid, region, errors.New("no zone is available now: try another region"))
}

// regions are those of Lightsail, fewer than AWS has: the one that a person has set for AWS need
// not be among them.
func (p *Provider) regions(ctx context.Context) ([]types.Region, error) {
	ask := func(region string) (*lightsail.GetRegionsOutput, error) {
		return p.api.GetRegions(ctx, &lightsail.GetRegionsInput{}, in(region))
	}
	answer, err := ask(p.region) // an organisation may allow no other
	if err != nil && p.region != firstRegion {
		if other, otherErr := ask(firstRegion); otherErr == nil {
			answer, err = other, nil
		}
	}
	if err != nil {
		return nil, fault("list the regions", "", err)
	}
	return answer.Regions, nil
}

// find must come before a call to a region that a person has named: what is none has no address
// either.
func (p *Provider) find(ctx context.Context, region string) error {
	all, err := p.regions(ctx)
	if err != nil {
		return err
	}
	var names []string
	for _, r := range all {
		if string(r.Name) == region {
			return nil
		}
		names = append(names, string(r.Name))
	}
	return honeyant.E("find the region", honeyant.Invalid, region, fmt.Errorf("unknown region; Lightsail has %s", strings.Join(names, ", ")))
}

// Look asks for one instance.
func (p *Provider) Look(ctx context.Context, m cloud.VM) (cloud.VM, error) {
	answer, err := p.api.GetInstance(ctx, &lightsail.GetInstanceInput{InstanceName: &m.ID}, in(m.Region))
	if err != nil {
		return m, fault("look at", m.Name, err)
	}
	now := machine(answer.Instance, m.Region)
	now.Monthly = m.Monthly
	return now, nil
}

// Open opens a port in the instance's firewall, which has 22 and 80 open at first.
func (p *Provider) Open(ctx context.Context, m cloud.VM, port uint16) error {
	_, err := p.api.OpenInstancePublicPorts(ctx, &lightsail.OpenInstancePublicPortsInput{
		InstanceName: &m.ID, PortInfo: &types.PortInfo{FromPort: int32(port), ToPort: int32(port), Protocol: types.NetworkProtocolTcp},
	}, in(m.Region))
	return fault("open a port of", m.Name, err)
}

// Busy returns the processor use by the hour.
func (p *Provider) Busy(ctx context.Context, m cloud.VM, since time.Time) ([]cloud.Sample, error) {
	answer, err := p.api.GetInstanceMetricData(ctx, &lightsail.GetInstanceMetricDataInput{
		InstanceName: &m.ID, MetricName: types.InstanceMetricNameCPUUtilization, Period: aws.Int32(3600), StartTime: &since, EndTime: aws.Time(time.Now()),
		Statistics: []types.MetricStatistic{types.MetricStatisticAverage}, Unit: types.MetricUnitPercent,
	}, in(m.Region))
	if err != nil {
		return nil, fault("ask for the processor use of", m.Name, err)
	}
	var list []cloud.Sample
	for _, d := range answer.MetricData {
		list = append(list, cloud.Sample{At: aws.ToTime(d.Timestamp).Add(time.Hour), Percent: aws.ToFloat64(d.Average)}) // stamped with the begin
	}
	slices.SortFunc(list, func(a, b cloud.Sample) int { return a.At.Compare(b.At) })
	return list, nil
}

// Delete gives an instance back, with its automatic snapshots.
func (p *Provider) Delete(ctx context.Context, m cloud.VM) error {
	_, err := p.api.DeleteInstance(ctx, &lightsail.DeleteInstanceInput{InstanceName: &m.ID, ForceDeleteAddOns: aws.Bool(true)}, in(m.Region))
	return fault("delete a machine", "", err)
}

// fault gives an error of the API a kind and leaves of its text what helps.
func fault(what, object string, err error) error {
	if err == nil {
		return nil
	}
	var api smithy.APIError
	if !errors.As(err, &api) {
		return honeyant.E(what, honeyant.Unavailable, object, err)
	}
	kind, code := honeyant.Unavailable, api.ErrorCode()
	text, _, _ := strings.Cut(api.ErrorMessage(), "\n") // after a wrong signature the whole request follows, with its session token
	text = fmt.Sprintf("AWS says: %s (%s)", strings.TrimSuffix(text, "."), code)
	switch {
	case code == "NotFoundException":
		kind = honeyant.NotExist
	case code == "InvalidInputException", code == "OperationFailureException", strings.HasPrefix(code, "Validation"):
		kind = honeyant.Invalid
	case code == "AccessDeniedException", code == "OptInRequired":
		kind = honeyant.Permission
	case slices.Contains([]string{"UnauthenticatedException", "UnrecognizedClientException", "InvalidSignatureException", "ExpiredTokenException", "InvalidClientTokenId", "MissingAuthenticationToken"}, code):
		kind = honeyant.Permission
		text += ". Check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or run `aws configure`."
	}
	return honeyant.E(what, kind, object, errors.New(text))
}
