// This file talks to nftables by netlink, as in nf_tables.h, since a machine may lack the program
// nft. A batch is atomic, and succeeds only if the kernel acknowledges each message.

package isolation

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"os"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	ownedTable    = 2 // NFT_TABLE_F_OWNER
	loopbackIndex = 1 // in every network namespace

	drop, accept = 0, 1

	sourcePort, destinationPort, tcpFlags = 0, 2, 13 // offsets in TCP's header
	destination4, destination6            = 16, 24   // in those of IP
	syn, ack                              = 0x02, 0x10
)

type message struct {
	kind       uint16
	attributes []byte
}

func attribute(kind uint16, value []byte) []byte {
	b := binary.NativeEndian.AppendUint16(nil, uint16(unix.SizeofNlAttr+len(value)))
	b = binary.NativeEndian.AppendUint16(b, kind)
	padding := make([]byte, -len(value)&(unix.NLA_ALIGNTO-1))
	return slices.Concat(b, value, padding)
}

func nest(kind uint16, inner ...[]byte) []byte {
	return attribute(kind|unix.NLA_F_NESTED, slices.Concat(inner...))
}

func text(kind uint16, s string) []byte { return attribute(kind, []byte(s+"\x00")) }

func number(kind uint16, n uint32) []byte {
	return attribute(kind, binary.BigEndian.AppendUint32(nil, n))
}

func data(kind uint16, value ...byte) []byte {
	return nest(kind, attribute(unix.NFTA_DATA_VALUE, value))
}

func newTable(name string) message {
	return message{unix.NFT_MSG_NEWTABLE, slices.Concat(text(unix.NFTA_TABLE_NAME, name), number(unix.NFTA_TABLE_FLAGS, ownedTable))}
}

func newChain(table, name string, hook uint32, priority int32) message {
	return message{unix.NFT_MSG_NEWCHAIN, slices.Concat(
		text(unix.NFTA_CHAIN_TABLE, table),
		text(unix.NFTA_CHAIN_NAME, name),
		text(unix.NFTA_CHAIN_TYPE, "filter"),
		nest(unix.NFTA_CHAIN_HOOK, number(unix.NFTA_HOOK_HOOKNUM, hook), number(unix.NFTA_HOOK_PRIORITY, uint32(priority))),
	)}
}

func newRule(table, chain string, expressions ...[]byte) message {
	return message{unix.NFT_MSG_NEWRULE, slices.Concat(
		text(unix.NFTA_RULE_TABLE, table),
		text(unix.NFTA_RULE_CHAIN, chain),
		nest(unix.NFTA_RULE_EXPRESSIONS, expressions...),
	)}
}

// expression is one step of a rule. All steps here work on the first register.
func expression(name string, attributes ...[]byte) []byte {
	return nest(unix.NFTA_LIST_ELEM, text(unix.NFTA_EXPR_NAME, name), nest(unix.NFTA_EXPR_DATA, attributes...))
}

func loadMeta(key uint32) []byte {
	return expression("meta", number(unix.NFTA_META_DREG, unix.NFT_REG_1), number(unix.NFTA_META_KEY, key))
}

func loadHeader(offset, size uint32) []byte {
	return loadPayload(unix.NFT_PAYLOAD_TRANSPORT_HEADER, offset, size)
}

func loadPayload(base, offset, size uint32) []byte {
	return expression("payload",
		number(unix.NFTA_PAYLOAD_DREG, unix.NFT_REG_1), number(unix.NFTA_PAYLOAD_BASE, base),
		number(unix.NFTA_PAYLOAD_OFFSET, offset), number(unix.NFTA_PAYLOAD_LEN, size))
}

func compare(how uint32, with ...byte) []byte {
	return expression("cmp", number(unix.NFTA_CMP_SREG, unix.NFT_REG_1), number(unix.NFTA_CMP_OP, how), data(unix.NFTA_CMP_DATA, with...))
}

func isTCP() []byte { return isProtocol(unix.IPPROTO_TCP) }

func isProtocol(protocol byte) []byte {
	return slices.Concat(loadMeta(unix.NFT_META_L4PROTO), compare(unix.NFT_CMP_EQ, protocol))
}

func goesTo(address netip.Addr) []byte {
	family, offset := byte(unix.NFPROTO_IPV6), uint32(destination6)
	if address.Is4() {
		family, offset = unix.NFPROTO_IPV4, destination4
	}
	raw := address.AsSlice()
	return slices.Concat(loadMeta(unix.NFT_META_NFPROTO), compare(unix.NFT_CMP_EQ, family),
		loadPayload(unix.NFT_PAYLOAD_NETWORK_HEADER, offset, uint32(len(raw))), compare(unix.NFT_CMP_EQ, raw...))
}

// isUnasked matches a packet that answers none of this machine.
func isUnasked() []byte {
	const stateNew = 1 << 3 // NF_CT_STATE_BIT(IP_CT_NEW)
	load := expression("ct", number(unix.NFTA_CT_DREG, unix.NFT_REG_1), number(unix.NFTA_CT_KEY, unix.NFT_CT_STATE))
	return slices.Concat(load, compare(unix.NFT_CMP_EQ, binary.NativeEndian.AppendUint32(nil, stateNew)...))
}

func isForThisMachine() []byte {
	load := expression("fib", number(unix.NFTA_FIB_DREG, unix.NFT_REG_1),
		number(unix.NFTA_FIB_RESULT, unix.NFT_FIB_RESULT_ADDRTYPE), number(unix.NFTA_FIB_FLAGS, unix.NFTA_FIB_F_DADDR))
	return slices.Concat(load, compare(unix.NFT_CMP_EQ, binary.NativeEndian.AppendUint32(nil, unix.RTN_LOCAL)...))
}

func hasPortIn(offset uint32, ports PortRange) []byte {
	return slices.Concat(loadHeader(offset, 2),
		compare(unix.NFT_CMP_GTE, binary.BigEndian.AppendUint16(nil, ports.First)...),
		compare(unix.NFT_CMP_LTE, binary.BigEndian.AppendUint16(nil, ports.Last)...))
}

func hasPort(offset uint32, port uint16) []byte {
	return slices.Concat(loadHeader(offset, 2), compare(unix.NFT_CMP_EQ, binary.BigEndian.AppendUint16(nil, port)...))
}

// hasFlags looks only at SYN and ACK.
func hasFlags(flags byte) []byte {
	mask := expression("bitwise",
		number(unix.NFTA_BITWISE_SREG, unix.NFT_REG_1), number(unix.NFTA_BITWISE_DREG, unix.NFT_REG_1), number(unix.NFTA_BITWISE_LEN, 1),
		data(unix.NFTA_BITWISE_MASK, syn|ack), data(unix.NFTA_BITWISE_XOR, 0))
	return slices.Concat(loadHeader(tcpFlags, 1), mask, compare(unix.NFT_CMP_EQ, flags))
}

func isLoopback(device uint32) []byte {
	return slices.Concat(loadMeta(device), compare(unix.NFT_CMP_EQ, binary.NativeEndian.AppendUint32(nil, loopbackIndex)...))
}

// isOf turns the socket's user to the network's order, since the kernel compares byte by byte.
func isOf(users UserRange) []byte {
	turn := expression("byteorder",
		number(unix.NFTA_BYTEORDER_SREG, unix.NFT_REG_1), number(unix.NFTA_BYTEORDER_DREG, unix.NFT_REG_1),
		number(unix.NFTA_BYTEORDER_OP, unix.NFT_BYTEORDER_HTON), number(unix.NFTA_BYTEORDER_LEN, 4), number(unix.NFTA_BYTEORDER_SIZE, 4))
	return slices.Concat(loadMeta(unix.NFT_META_SKUID), turn,
		compare(unix.NFT_CMP_GTE, binary.BigEndian.AppendUint32(nil, users.First)...),
		compare(unix.NFT_CMP_LTE, binary.BigEndian.AppendUint32(nil, users.Last)...))
}

func verdict(code uint32) []byte {
	return expression("immediate", number(unix.NFTA_IMMEDIATE_DREG, unix.NFT_REG_VERDICT),
		nest(unix.NFTA_IMMEDIATE_DATA, nest(unix.NFTA_DATA_VERDICT, number(unix.NFTA_VERDICT_CODE, code))))
}

// reset refuses a connection as if nothing listened.
func reset() []byte {
	return expression("reject", number(unix.NFTA_REJECT_TYPE, unix.NFT_REJECT_TCP_RST))
}

func appendMessage(b []byte, kind, flags uint16, family byte, attributes []byte) []byte {
	subject := []byte{family, unix.NFNETLINK_V0, 0, unix.NFNL_SUBSYS_NFTABLES}
	size := unix.SizeofNlMsghdr + len(subject) + len(attributes)
	header := unix.NlMsghdr{Len: uint32(size), Type: kind, Flags: unix.NLM_F_REQUEST | flags}
	b, _ = binary.Append(b, binary.NativeEndian, header) // its size is fixed
	return slices.Concat(b, subject, attributes)
}

// commit returns the socket that owns the batch's table.
func commit(batch []message) (*os.File, error) {
	raw := appendMessage(nil, unix.NFNL_MSG_BATCH_BEGIN, 0, unix.AF_UNSPEC, nil)
	for _, m := range batch {
		const flags = unix.NLM_F_ACK | unix.NLM_F_CREATE | unix.NLM_F_APPEND
		raw = appendMessage(raw, unix.NFNL_SUBSYS_NFTABLES<<8|m.kind, flags, unix.NFPROTO_INET, m.attributes)
	}
	raw = appendMessage(raw, unix.NFNL_MSG_BATCH_END, 0, unix.AF_UNSPEC, nil)
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_NETFILTER)
	if err != nil {
		return nil, err
	}
	for _, buffer := range []int{unix.SO_SNDBUFFORCE, unix.SO_RCVBUFFORCE} { // for a range of a thousand ports
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, buffer, (len(batch)+100)<<11) // a usual batch fits without
	}
	err = unix.Sendto(fd, raw, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK})
	for i := 0; i < len(batch) && err == nil; i++ { // a failure of the whole comes first
		err = readAnswer(fd)
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), "nftables"), nil
}

// readAnswer does not wait: the kernel has answered by the time that a send returns.
func readAnswer(fd int) error {
	reply := make([]byte, 1<<10)
	if _, _, err := unix.Recvfrom(fd, reply, unix.MSG_DONTWAIT); err != nil {
		return err
	}
	if code := int32(binary.NativeEndian.Uint32(reply[unix.SizeofNlMsghdr:])); code != 0 {
		return syscall.Errno(-code)
	}
	return nil
}
