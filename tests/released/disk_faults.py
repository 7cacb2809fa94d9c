# SPDX-License-Identifier: BSD-3-Clause
"""Injects disk faults into a node through the library built from tests/preload/record_disk.cpp."""
import ctypes
import errno
import platform
from pathlib import Path

MUTEX_BYTES = 48 if platform.machine() == "aarch64" else 40
WRITES_AND_SYNCS = 3


class DiskControl(ctypes.Structure):
    """Mirrors disk_control in tests/preload/disk_trace.hpp."""

    _fields_ = [
        ("mark", ctypes.c_char * 8),
        ("lock", ctypes.c_char * MUTEX_BYTES),
        ("root", ctypes.c_char * 256),
        ("trace", ctypes.c_char * 256),
        ("no_syncs", ctypes.c_uint32),
        ("sync_takes", ctypes.c_uint32),
        ("lost_syncs", ctypes.c_char * 32),
        ("lost_syncs_from", ctypes.c_uint32),
        ("fault_kinds", ctypes.c_uint32),
        ("fault_error", ctypes.c_uint32),
        ("fault_stays", ctypes.c_uint32),
        ("fault_part", ctypes.c_char * 32),
        ("fault_at", ctypes.c_uint64),
        ("short_write_every", ctypes.c_uint64),
        ("kill_at", ctypes.c_uint64),
        ("counters", ctypes.c_uint64 * 4),
    ]


def kill_at(step: int) -> DiskControl:
    return DiskControl(kill_at=step)


def full_disk_from(step: int) -> DiskControl:
    return DiskControl(fault_at=step, fault_kinds=WRITES_AND_SYNCS, fault_error=errno.ENOSPC, fault_stays=1)


def environment(build: Path, data_directory: Path, fault: DiskControl) -> dict[str, str]:
    """Returns the environment variables under which a node suffers the fault."""
    fault.mark = b"qredisk1"
    fault.root = bytes(data_directory)
    control = data_directory.with_suffix(".control")
    control.write_bytes(bytes(fault))
    return {
        "LD_PRELOAD": str((build / "tests/librecord_disk.so").resolve(strict=True)),
        "QUORATE_DISK_CONTROL": str(control),
        "ASAN_OPTIONS": "verify_asan_link_order=0",
    }
