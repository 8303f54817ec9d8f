using System.Buffers;
using Microsoft.AspNetCore.Connections;

namespace Milena.Http;

/// <summary>Gives Kestrel blocks of 32 KiB in place of 4 KiB: one call of the system then reads or writes eight times as much of a long body.</summary>
/// <remarks>A connection that is idle has no block.</remarks>
internal sealed class LargeBlocks : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    private const int BlockBytes = 32 << 10;

    public override int MaxBufferSize => Shared.MaxBufferSize;

    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Shared.Rent(Math.Max(minBufferSize, BlockBytes));

    /// <summary>The blocks are those of the process.</summary>
    protected override void Dispose(bool disposing)
    {
    }
}
