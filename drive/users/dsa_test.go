package users

import (
	"encoding/base64"
	"fmt"
	"math/big"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
)

// The SFTP server takes no DSA key, so nothing may say that one can log in.
func TestDSAKeysAreRefusedWithTheCause(t *testing.T) {
	bits := func(n uint) *big.Int { return new(big.Int).Lsh(big.NewInt(1), n-1) }
	key := keyAlgoDSA + " " + base64.StdEncoding.EncodeToString(ssh.Marshal(struct {
		Kind       string
		P, Q, G, Y *big.Int
	}{keyAlgoDSA, bits(1024), bits(160), bits(2), bits(3)}))
	if _, err := AddSSHKey(fileWith(t, ""), "anna", []byte(key)); !strings.Contains(fmt.Sprint(err), "DSA") {
		t.Errorf("added: %v", err)
	}
	if faults, err := Faults(fileWith(t, "anna ssh:"+key)); !strings.Contains(fmt.Sprint(faults), "a DSA key") {
		t.Errorf("in the file: %q, %v", faults, err)
	}
}
