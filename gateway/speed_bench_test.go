package gateway_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/caddyserver/caddy/v2"
)

// BenchmarkSmallAnswers passes answers of a hundred bytes over one kept connection: through the
// gateway, and through plain Caddy, whose own cost is the least that the gateway can have.
func BenchmarkSmallAnswers(b *testing.B) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer ln.Close()
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				answer := fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 100\r\n\r\n%0100d", 1)
				for in := make([]byte, 4096); ; {
					if _, err := c.Read(in); err != nil {
						return
					}
					if _, err := io.WriteString(c, answer); err != nil {
						return
					}
				}
			}()
		}
	}()
	site := "ADDR {\n\tlog\n\treverse_proxy " + ln.Addr().String() + "\n}\n"
	b.Run("gateway", func(b *testing.B) { small(b, loadFor(b, site)) })
	b.Run("caddy", func(b *testing.B) {
		addr := free(b)
		config, err := caddyfile(b, addr, site)
		if err == nil {
			err = caddy.Load(config, true)
		}
		if err != nil {
			b.Fatal(err)
		}
		defer stopCaddy(b)
		small(b, addr)
	})
}

func small(b *testing.B, addr string) {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	in := bufio.NewReader(c)
	b.ReportAllocs()
	for b.Loop() {
		io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\nUser-Agent: bench\r\n\r\n")
		resp, err := http.ReadResponse(in, nil)
		if err != nil {
			b.Fatal(err)
		}
		io.Copy(io.Discard, resp.Body)
	}
}
