// Package cgroup reads how much memory the container uses.
package cgroup

import (
	"bytes"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Group is a cgroup with a memory limit. Any goroutine may use it.
type Group struct {
	// The files stay open, since a crowd of clients may use up all descriptors.
	usage, stat *os.File
	kernel      *os.File // kernel is nil in version 2, and in version 1 of some kernels.
	version     int
	limit       int64
}

// Open returns the group that gives this process its memory limit, which has the given size in bytes. That is
// the process's own group or an ancestor; nil if no cgroup has this limit. root is "/" except in tests.
//
// A container may see none of its ancestors, as on AWS Fargate. Version 1 still tells their limit. Then the result is the
// highest visible group, whose usage lacks that of the other containers.
func Open(root string, limit int64) *Group {
	groups, _ := os.ReadFile(path.Join(root, "proc/self/cgroup"))
	for line := range strings.Lines(string(groups)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, own, _ := strings.Cut(rest, ":")
		if controllers != "" && !slices.Contains(strings.Split(controllers, ","), "memory") {
			continue
		}
		for name := path.Join("/", own); ; name = path.Dir(name) {
			if g := open(path.Join(root, "sys/fs/cgroup", controllers, name), controllers == "", name == "/", limit); g != nil {
				return g
			}
			if name == "/" {
				break
			}
		}
	}
	return nil
}

// open returns nil unless dir is a group with this limit, or the top one and inherits it.
func open(dir string, unified, isTop bool, limit int64) *Group {
	g, limitFile, usageFile := &Group{version: 2, limit: limit}, "memory.max", "memory.current"
	if !unified {
		g.version, limitFile, usageFile = 1, "memory.limit_in_bytes", "memory.usage_in_bytes"
	}
	written, _ := os.ReadFile(path.Join(dir, limitFile))
	if number(written) != limit && (!isTop || inheritedLimit(dir) != limit) {
		return nil
	}
	g.usage, _ = os.Open(path.Join(dir, usageFile))
	g.stat, _ = os.Open(path.Join(dir, "memory.stat"))
	g.kernel, _ = os.Open(path.Join(dir, "memory.kmem.usage_in_bytes"))
	if g.usage == nil || g.stat == nil {
		g.Close()
		return nil
	}
	return g
}

func inheritedLimit(dir string) int64 {
	stat, _ := os.ReadFile(path.Join(dir, "memory.stat"))
	return value(stat, "hierarchical_memory_limit ")
}

// Limit returns the memory limit in bytes.
func (g *Group) Limit() int64 { return g.limit }

// Usage is the memory of all processes of a group, in bytes.
type Usage struct {
	// Needed is the memory that the kernel cannot reclaim. Cached files are not part of it, but those on a tmpfs are.
	Needed int64
	// Buffers is the part of Needed in socket buffers.
	Buffers int64
}

// The kernel lists a socket's own objects together with its cache of file names, which it can reclaim. So much of
// that sum counts for each open socket. Version 1 has only the total of all kernel memory.
const (
	socketInCache  = 1 << 10
	socketInKernel = 4 << 10
)

// Usage reads the usage of a group in which so many sockets are open.
func (g *Group) Usage(sockets int) Usage {
	var head [4 << 10]byte
	usage := number(head[:readHead(g.usage, head[:32])])
	if g.version == 1 {
		cache := number(head[:readHead(g.kernel, head[:32])]) - int64(sockets)*socketInKernel
		stat := head[:readHead(g.stat, head[:])]
		return Usage{Needed: usage - value(stat, "total_active_file ") - value(stat, "total_inactive_file ") - max(cache, 0)}
	}
	stat := head[:readHead(g.stat, head[:])]
	cache := value(stat, "slab_reclaimable ") - int64(sockets)*socketInCache
	return Usage{Needed: usage - value(stat, "active_file ") - value(stat, "inactive_file ") - max(cache, 0), Buffers: value(stat, "sock ")}
}

// Room returns the bytes that the group has left, for a process that does not know the others.
func (g *Group) Room() int64 {
	counts, _ := os.ReadFile("/proc/self/net/sockstat")
	return g.limit - g.Usage(int(value(counts, "sockets: used "))).Needed
}

// ChargesBuffers reports whether socket buffers count for the limit, as they do in version 2.
func (g *Group) ChargesBuffers() bool { return g.version == 2 }

// Close closes the group's files.
func (g *Group) Close() { _, _, _ = g.usage.Close(), g.stat.Close(), g.kernel.Close() }

// value returns the number in the first whole line that begins with key; 0 if there is none.
func value(text []byte, key string) int64 {
	for line := range bytes.Lines(text) {
		if rest, found := bytes.CutPrefix(line, []byte(key)); found {
			return number(rest)
		}
	}
	return 0
}

// number returns 0 unless line is a number with the end of its line.
func number(line []byte) int64 {
	digits, whole := bytes.CutSuffix(line, []byte("\n"))
	if n, err := strconv.ParseUint(string(digits), 10, 63); err == nil && whole {
		return int64(n)
	}
	return 0
}
