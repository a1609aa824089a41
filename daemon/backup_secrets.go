package daemon

import (
	"bytes"
	"context"

	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

// No backup has secret settings, so the addresses of alerts get an encrypted copy among the others.
// Its key is the recovery key, which ordinary members cannot derive (rule 33).
const (
	secretAlerts = meta.SettingSecret + settingAlerts
	sealedAlerts = "sealed." + settingAlerts
)

func recoveryVault(ctx context.Context, d meta.Doer) (*cluster.Vault, error) {
	ca, err := cluster.LoadCA(ctx, d)
	if err != nil {
		return nil, err
	}
	key, err := ca.RecoveryKey()
	if err != nil {
		return nil, err
	}
	return cluster.NewVault(key[:])
}

// sealAlerts brings the copy up to date.
func sealAlerts(ctx context.Context, d meta.Doer) error {
	secret, err := meta.Do(ctx, d, &meta.GetSetting{Name: secretAlerts})
	if err != nil || len(secret.Value) == 0 {
		return err
	}
	vault, err := recoveryVault(ctx, d)
	if err != nil {
		return err
	}
	return setting.Update(ctx, d, sealedAlerts, func(old []byte) ([]byte, error) {
		var was []byte
		if vault.Open(sealedAlerts, old, &was) == nil && bytes.Equal(was, secret.Value) {
			return old, nil
		}
		return vault.Seal(sealedAlerts, secret.Value)
	})
}

// unsealAlerts gives restored metadata the addresses, unless it has them. Without the copy or its
// key it does nothing, and the restore's report says so.
func unsealAlerts(ctx context.Context, d meta.Doer) error {
	sealed, err := meta.Do(ctx, d, &meta.GetSetting{Name: sealedAlerts})
	if err != nil || len(sealed.Value) == 0 {
		return err
	}
	var secret []byte
	if vault, err := recoveryVault(ctx, d); err != nil || vault.Open(sealedAlerts, sealed.Value, &secret) != nil {
		return nil
	}
	return setting.Update(ctx, d, secretAlerts, func(old []byte) ([]byte, error) {
		if len(old) > 0 {
			return old, nil
		}
		return secret, nil
	})
}
