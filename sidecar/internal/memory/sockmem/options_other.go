//go:build !linux

package sockmem

// Only Linux has cgroups, so no socket is bounded on other systems.

func limitUnsent(_, _ int)                   {}
func sendBuffer(int) int                     { return 0 }
func resizeSendBuffer(_, _ int)              {}
func unreadByPeer(int) int                   { return 0 }
func inspectReceiveBuffer(int) receiveBuffer { return receiveBuffer{} }
func resizeReceiveBuffer(_, _ int)           {}
func lockReceiveBuffer(int) bool             { return false }
func unlockReceiveBuffer(int)                {}
func growReceiveBuffer(_, _ int) int         { return 0 }
func kernelRelease() string                  { return "" }
