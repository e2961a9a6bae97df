// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"debug/elf"
	"encoding/binary"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

const (
	// sleepDir contains a replacement for the program sleep.
	sleepDir = "/coredump-sleep"
	// defaultPath is the PATH that container runtimes set for an image without one.
	defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
)

// defaultHoldCommand keeps the container with the crashed image running.
var defaultHoldCommand = []string{"sleep", "infinity"}

// These instructions wait until a signal ends the process.
var (
	sleepAMD64 = []byte{
		0xb8, 34, 0, 0, 0, // mov eax, SYS_pause
		0x0f, 0x05, // syscall
		0xeb, 0xf7, // jmp to the beginning
	}
	sleepARM64 = []uint32{
		0xd2800000, 0xd2800001, 0xd2800002, 0xd2800003, // mov x0 to x3, 0
		0xd2800928, // mov x8, SYS_ppoll
		0xd4000001, // svc 0
		0x17fffffa, // b to the beginning
	}
)

// provideSleep lets target, a container of the pod, run defaultHoldCommand even if its image has no
// programs. An init container writes a replacement for sleep into a volume. The sleep of the
// debugger image would not run there, because it needs the libraries of that image.
//
// The replacement is last in PATH, and the init container ignores errors. So an image with sleep
// also works if the replacement cannot be written, or the node forbids programs in volumes.
func provideSleep(pod *corev1.PodSpec, target *corev1.Container, debuggerImage string) {
	const name = "sleep"
	pod.Volumes = append(pod.Volumes, emptyDir(name, 1<<20))
	pod.InitContainers = append(pod.InitContainers, corev1.Container{
		Name: "write-sleep", Image: debuggerImage,
		Command:         []string{"sh", "-c", writeSleep()},
		WorkingDir:      sleepDir,
		VolumeMounts:    []corev1.VolumeMount{{Name: name, MountPath: sleepDir}},
		SecurityContext: target.SecurityContext,
		Resources:       target.Resources,
	})
	target.VolumeMounts = append(target.VolumeMounts, corev1.VolumeMount{Name: name, MountPath: sleepDir, ReadOnly: true})
	target.Env = append(target.Env, corev1.EnvVar{Name: "PATH", Value: defaultPath + ":" + sleepDir})
}

// writeSleep returns a script that writes the program sleep into its working directory.
func writeSleep() string {
	return fmt.Sprintf(`# Writes a program that only waits, for an image without sleep.
case $(uname -m) in
x86_64) printf '%s' >sleep;;
aarch64) printf '%s' >sleep;;
esac
chmod 555 sleep || true`, octal(staticProgram(elf.EM_X86_64, sleepAMD64)), octal(staticProgram(elf.EM_AARCH64, sleepARM64)))
}

// staticProgram returns an executable file for Linux that runs the instructions; see elf(5).
func staticProgram[T byte | uint32](machine elf.Machine, instructions []T) (file []byte) {
	const (
		address     = 0x400000
		largestPage = 64 << 10
		headerSize  = 64
		segmentSize = 56
		start       = headerSize + 2*segmentSize
	)
	size := uint64(start + binary.Size(instructions))
	header := elf.Header64{
		Ident: [elf.EI_NIDENT]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)},
		Type:  uint16(elf.ET_EXEC), Machine: uint16(machine), Version: uint32(elf.EV_CURRENT),
		Entry: address + start, Ehsize: headerSize, Phoff: headerSize, Phentsize: segmentSize, Phnum: 2,
	}
	segments := []elf.Prog64{
		{Type: uint32(elf.PT_LOAD), Flags: uint32(elf.PF_R | elf.PF_X), Vaddr: address, Filesz: size, Memsz: size, Align: largestPage},
		{Type: uint32(elf.PT_GNU_STACK), Flags: uint32(elf.PF_R | elf.PF_W)}, // the stack is not executable
	}
	for _, part := range []any{header, segments, instructions} {
		file, _ = binary.Append(file, binary.LittleEndian, part) // fails only for types without a fixed size
	}
	return file
}

// octal returns the format with which printf of a shell prints the data.
func octal(data []byte) string {
	var format strings.Builder
	for _, b := range data {
		fmt.Fprintf(&format, `\%o`, b)
	}
	return format.String()
}
