using Milena.Client;
using Milena.Platform;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Sizes the fetch buffers of one consumer of a pull or push query. They scale with the memory budget, so that hundreds
/// of consumers fit into it.
/// </summary>
internal sealed class FetchBuffers(ServiceMemory memory)
{
    private const int MinFetchBytes = 128 << 10;
    private const int MaxFetchBytes = 4 << 20;
    private const int FetchesPerBudget = 1024;

    private readonly int _fetchBytes =
        (int)Math.Clamp(memory.MaxBytes / FetchesPerBudget, MinFetchBytes, MaxFetchBytes);

    public ConsumerOptions Options =>
        QueryOptions.Reading with { MaxBytes = _fetchBytes, MaxWaitingBytes = 2L * _fetchBytes };

    /// <summary>The memory for one response in flight and two buffered responses.</summary>
    public long Bytes => 3L * _fetchBytes;
}
