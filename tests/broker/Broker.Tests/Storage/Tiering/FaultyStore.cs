using System.Collections.Concurrent;
using Milena.Tier;

namespace Milena.Broker.Tests.Storage.Tiering;

/// <summary>An in-memory store that injects errors, partial writes, corruption and lost responses.</summary>
internal sealed class FaultyStore(Random random) : ITierStore
{
    private int _reads;

    public ConcurrentDictionary<string, byte[]> Objects { get; } = new();

    /// <summary>The time at which all objects count as written.</summary>
    public DateTimeOffset Written { get; set; } = DateTimeOffset.UnixEpoch;

    public int Reads => _reads;

    /// <summary>The failure rate, from 0 (never) to 10 (every operation).</summary>
    public int Faults { get; set; }

    public async Task PutAsync(string name, Stream content, CancellationToken cancellation)
    {
        using var copy = new MemoryStream();
        await content.CopyToAsync(copy, cancellation);
        var bytes = copy.ToArray();
        switch (PickFault(5))
        {
            case 0:
                throw new IOException("refused");
            case 1:
                Objects[name] = bytes[..(bytes.Length / 2)];
                throw new IOException("broken off");
            case 2:
                Objects[name] = bytes[..(bytes.Length / 2)];
                return;
            case 3:
                bytes[random.Next(bytes.Length)] ^= 1;
                Objects[name] = bytes;
                return;
            case 4:
                Objects[name] = bytes;
                throw new TimeoutException("the response is lost");
        }

        Objects[name] = bytes;
    }

    public Task<int> ReadAsync(string name, long position, Memory<byte> destination, CancellationToken cancellation)
    {
        Interlocked.Increment(ref _reads);
        FailSometimes();
        if (!Objects.TryGetValue(name, out var bytes))
        {
            throw new FileNotFoundException(name);
        }

        var remaining = bytes.AsMemory((int)Math.Min(position, bytes.Length));
        var read = remaining[..Math.Min(remaining.Length, destination.Length)];
        read.CopyTo(destination);
        return Task.FromResult(read.Length);
    }

    public Task<IReadOnlyList<StoredObject>> ListAsync(string prefix, CancellationToken cancellation)
    {
        FailSometimes();
        return Task.FromResult<IReadOnlyList<StoredObject>>(
            [
                .. Objects.Where(pair => pair.Key.StartsWith(prefix, StringComparison.Ordinal))
                    .Select(pair => new StoredObject(pair.Key, pair.Value.Length, Written))
            ]);
    }

    public Task DeleteAsync(string name, CancellationToken cancellation)
    {
        FailSometimes();
        Objects.TryRemove(name, out _);
        return Task.CompletedTask;
    }

    public void Dispose()
    {
    }

    private void FailSometimes()
    {
        if (PickFault(1) == 0)
        {
            throw new IOException("no response");
        }
    }

    /// <summary>Returns the index of the fault to inject, or -1 for no fault.</summary>
    private int PickFault(int kinds) => random.Next(10) < Faults ? random.Next(kinds) : -1;
}
