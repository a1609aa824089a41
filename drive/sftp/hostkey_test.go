package sftp

import (
	"bufio"
	"bytes"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"

	"golang.org/x/crypto/ssh"
)

func TestEachClientGetsAHostKeyThatItKnows(t *testing.T) {
	first := newKey()
	ecdsa, rsa := must(ssh.ParsePrivateKey(must(NewECDSAHostKey()))), must(ssh.ParsePrivateKey(must(NewRSAHostKey())))
	s := New(nil, nil, first, slog.New(slog.DiscardHandler))
	s.config.NoClientAuth = true
	s.AddFallbackKeys(ecdsa, rsa)
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	for _, c := range []struct {
		knows []string
		want  ssh.Signer
	}{
		{nil, first}, // Go's own order, in which Ed25519 comes last
		{[]string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoED25519}, first},
		{[]string{ssh.KeyAlgoECDSA256}, ecdsa},
		{[]string{ssh.KeyAlgoRSASHA256}, rsa},
		{[]string{ssh.KeyAlgoRSA}, rsa},
	} {
		ours, theirs := must(net.Dial("tcp", l.Addr().String())), must(l.Accept())
		go s.login(theirs)
		config := &ssh.ClientConfig{HostKeyAlgorithms: c.knows, HostKeyCallback: ssh.FixedHostKey(c.want.PublicKey())}
		if _, _, _, err := ssh.NewClientConn(ours, "", config); err != nil {
			t.Errorf("%v: %v", c.knows, err)
		}
		ours.Close()
	}
}

func TestClientThatWaitsIsOfferedAllKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(nil, nil, newKey(), slog.New(slog.DiscardHandler))
		s.AddFallbackKeys(must(ssh.ParsePrivateKey(must(NewECDSAHostKey()))))
		ours, theirs := net.Pipe()
		defer ours.Close()
		go s.login(theirs)
		r := bufio.NewReader(ours)
		must(r.Peek(1))
		must(ours.Write([]byte("SSH-2.0-scanner\r\n")))
		if got := peekHostKeyAlgorithms(r); len(got) != 2 {
			t.Errorf("offered: %q", got)
		}
	})
}

func FuzzPeekHostKeyAlgorithms(f *testing.F) {
	f.Add([]byte("SSH-2.0-x\r\n\x00\x00\x00\x40\x04\x140123456789abcdef\x00\x00\x00\x01a\x00\x00\x00\x03b,c"))
	f.Fuzz(func(t *testing.T, p []byte) {
		r := bufio.NewReaderSize(bytes.NewReader(p), maxOffer)
		peekHostKeyAlgorithms(r)
		var rest bytes.Buffer
		if must(rest.ReadFrom(r)); !bytes.Equal(rest.Bytes(), p) {
			t.Error("bytes were consumed")
		}
	})
}
