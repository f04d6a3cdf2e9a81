package admintoken

import (
	"bufio"
	"bytes"
	"cmp"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// processTokenFiles returns the paths at which the processes that listen on this TCP port may
// have published a token, by their own environment and file system. It finds those processes
// that this user may inspect: its own, or for root all.
func processTokenFiles(port string) []string {
	sockets := listeningSockets(port)
	if len(sockets) == 0 {
		return nil
	}
	processes, _ := filepath.Glob("/proc/[0-9]*")
	var files []string
	for _, process := range processes {
		if !holdsSocket(process, sockets) {
			continue
		}
		info, err := os.Stat(process)
		if err != nil {
			continue
		}
		owner, ok := info.Sys().(*syscall.Stat_t)
		environment, err := os.ReadFile(filepath.Join(process, "environ"))
		if err != nil || !ok {
			continue
		}
		dir := tokenDir(variable(environment, "XDG_RUNTIME_DIR"), cmp.Or(variable(environment, "TMPDIR"), "/tmp"), int(owner.Uid))
		file := filepath.Join(process, "root", dir, tokenFile(port))
		if info, err := os.Lstat(file); err != nil || !isOwnedBy(info, owner.Uid) {
			continue // another user's file, to which the process may only have a path
		}
		files = append(files, file)
	}
	return files
}

// IsOnlyLocalListener reports whether an address is on this machine, and no other listener has its port. A token is
// published for a port, so it could otherwise be that of another address.
func IsOnlyLocalListener(address string) bool {
	_, port, err := net.SplitHostPort(address)
	return err == nil && IsLocal(address) && len(listeningSockets(port)) == 1
}

// listeningSockets returns the links of the sockets that listen on a port (proc_net(5)).
func listeningSockets(port string) map[string]bool {
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return nil
	}
	suffix := ":" + strings.ToUpper(strconv.FormatUint(0x10000|number, 16)[1:])
	sockets := make(map[string]bool)
	for _, row := range append(listenerRows("/proc/net/tcp"), listenerRows("/proc/net/tcp6")...) {
		if strings.HasSuffix(row[1], suffix) {
			sockets["socket:["+row[9]+"]"] = true
		}
	}
	return sockets
}

// listenerRows returns the fields of the listening sockets in a table of the kernel. They come first, so
// it does not read the connections, of which a busy host has very many.
func listenerRows(table string) (rows [][]string) {
	file, err := os.Open(table)
	if err != nil {
		return nil
	}
	defer file.Close()
	const listening = "0A"
	lines := bufio.NewScanner(file)
	lines.Scan() // the headings
	for lines.Scan() {
		row := strings.Fields(lines.Text())
		if len(row) < 10 || row[3] != listening {
			break
		}
		rows = append(rows, row)
	}
	return rows
}

func holdsSocket(process string, sockets map[string]bool) bool {
	descriptors, _ := filepath.Glob(filepath.Join(process, "fd", "*"))
	for _, descriptor := range descriptors {
		if target, err := os.Readlink(descriptor); err == nil && sockets[target] {
			return true
		}
	}
	return false
}

// variable returns the value of a variable in the format of /proc/PID/environ.
func variable(environment []byte, name string) string {
	for pair := range bytes.SplitSeq(environment, []byte{0}) {
		if value, found := strings.CutPrefix(string(pair), name+"="); found {
			return value
		}
	}
	return ""
}

func isOwnedBy(info os.FileInfo, uid uint32) bool {
	owner, ok := info.Sys().(*syscall.Stat_t)
	return ok && owner.Uid == uid
}
