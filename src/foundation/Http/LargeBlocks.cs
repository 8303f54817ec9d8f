using System.Buffers;
using Microsoft.AspNetCore.Connections;

namespace Milena.Http;

/// <summary>
/// Gives Kestrel blocks of 32 KiB instead of 4 KiB, so that one system call reads or writes eight times as much of a
/// long body.
/// </summary>
/// <remarks>A connection that is idle has no block.</remarks>
internal sealed class LargeBlocks : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    private const int BlockBytes = 32 << 10;

    public override int MaxBufferSize => Shared.MaxBufferSize;

    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Shared.Rent(Math.Max(minBufferSize, BlockBytes));

    /// <summary>Nothing to dispose: the blocks come from the process's shared pool.</summary>
    protected override void Dispose(bool disposing)
    {
    }
}
