"""Decompress the images of pages for PostgreSQL 15, whose pg_waldump cannot save them."""

from ctypes import CDLL, c_size_t, create_string_buffer

from ..common.formats import PAGE_BYTES
from .records import Block, Record

PGLZ, LZ4 = 0x04, 0x08


def decompress(_: Record, block: Block) -> bytes:
    """Return the page. The packages of PostgreSQL depend on both libraries."""
    image, page = block.image, create_string_buffer(PAGE_BYTES)
    if block.compression == PGLZ:
        return block._replace(image=_pglz(image)).page
    if block.compression == LZ4:
        size = CDLL("liblz4.so.1").LZ4_decompress_safe(image, page, len(image), PAGE_BYTES)
    else:
        zstd = CDLL("libzstd.so.1")
        size = zstd.ZSTD_decompress(page, c_size_t(PAGE_BYTES), image, c_size_t(len(image)))
    if size <= 0:
        raise LookupError
    return block._replace(image=page.raw[:size]).page


def _pglz(image: bytes) -> bytes:
    """Each bit of a control byte announces a literal byte, or a repetition of earlier ones."""
    result, rest = bytearray(), iter(image)
    for control in rest:
        for bit, first in zip(range(8), rest, strict=False):
            if not control >> bit & 1:
                result.append(first)
                continue
            distance, length = (first & 0xF0) << 4 | next(rest), (first & 0x0F) + 3
            for _ in range(length + next(rest) if length == 18 else length):
                result.append(result[-distance])
    return bytes(result)
