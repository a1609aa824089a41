package metaclient

import (
	"slices"

	"golang.org/x/sync/errgroup"
)

// partsAtOnce bounds the messages in flight for one list: a quarter of a million files.
const partsAtOnce = 64

// inParts sends a list in concurrent messages of up to maxOpens entries, so that its length costs
// no round trips. It returns the first error.
func inParts[T any](list []T, send func(part []T) error) error {
	if len(list) == 0 {
		return nil
	}
	if len(list) <= maxOpens {
		return send(list)
	}
	var group errgroup.Group
	group.SetLimit(partsAtOnce)
	for part := range slices.Chunk(list, maxOpens) {
		group.Go(func() error { return send(part) })
	}
	return group.Wait()
}

// inPartsToLast is inParts for a list whose end the leader must recognise. The last part, which may
// be empty, is sent once all others have arrived.
func inPartsToLast[T any](list []T, send func(part []T, last bool) error) error {
	cut := max(0, len(list)-maxOpens)
	if err := inParts(list[:cut], func(part []T) error { return send(part, false) }); err != nil {
		return err
	}
	return send(list[cut:], true)
}
