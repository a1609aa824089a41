package rpc

// Two machines with the same key show the same certificate, so each end of a handshake adds its
// instance number. It travels as the certificate's stapled OCSP response: the handshake covers it,
// it costs no round trip, and older programs never look there.

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
)

const instanceMagic = "HYINST1"

// InstanceOf returns the instance number of a connection's peer, or 0 if it has shown none.
func InstanceOf(c Conn) uint64 {
	if with, ok := c.(interface{ Instance() uint64 }); ok {
		return with.Instance()
	}
	return 0
}

// certificate returns what this node shows to a member.
func (t *TLS) certificate() (*tls.Certificate, error) {
	cert, err := t.creds.TLSCertificate()
	if err != nil || t.o.Instance == 0 {
		return cert, err
	}
	stapled := *cert
	stapled.OCSPStaple = binary.BigEndian.AppendUint64([]byte(instanceMagic), t.o.Instance)
	return &stapled, nil
}

// Instance is for InstanceOf.
func (c *tlsConn) Instance() uint64 { return c.instance }

func stapledInstance(cs tls.ConnectionState) uint64 {
	number, ok := bytes.CutPrefix(cs.OCSPResponse, []byte(instanceMagic))
	if !ok || len(number) < 8 {
		return 0
	}
	return binary.BigEndian.Uint64(number)
}
