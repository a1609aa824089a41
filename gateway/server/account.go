// certmagic keeps an account without an e-mail address in the directory "default". If it finds that
// one half written, it takes "default" for the address until the process ends. Authorities refuse
// it, so no new account may have that contact, whichever storage a site uses.

package server

import (
	"context"
	"slices"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"
)

func guardNewAccounts() {
	certmagic.DefaultACME.NewAccountFunc = func(_ context.Context, _ *certmagic.ACMEIssuer, account acme.Account) (acme.Account, error) {
		account.Contact = slices.DeleteFunc(account.Contact, func(contact string) bool { return contact == "mailto:default" })
		return account, nil
	}
}
