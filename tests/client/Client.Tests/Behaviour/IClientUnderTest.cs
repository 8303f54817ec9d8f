namespace Milena.Client.Tests.Behaviour;

/// <summary>A record in a form that is independent of the client library.</summary>
public sealed record TestRecord(
    string? Key,
    string? Value,
    int Partition = 0,
    long Offset = -1,
    string? Header = null,
    DateTimeOffset? Time = null);

/// <summary>Abstracts a client library and its transport, so that the same tests run against each client.</summary>
public interface IClientUnderTest : IAsyncDisposable
{
    /// <param name="record">The record to send. Its offset is ignored.</param>
    /// <param name="keyed">Whether the key chooses the partition, as in the Java client.</param>
    /// <returns>The partition and offset of the written record.</returns>
    /// <exception cref="RejectedException">The record was rejected.</exception>
    Task<(int Partition, long Offset)> SendAsync(string topic, TestRecord record, bool keyed = false);

    /// <summary>Reads a topic from the group's committed offsets, or else from the beginning.</summary>
    /// <param name="group">The consumer group, or null to read all partitions without a group.</param>
    IReaderUnderTest Read(string topic, string? group = null);
}

public interface IReaderUnderTest : IAsyncDisposable
{
    Task<TestRecord> NextAsync(CancellationToken cancellation);

    /// <summary>Commits the offsets of all records read so far.</summary>
    Task CommitAsync();
}

/// <param name="code">The Kafka error code.</param>
public sealed class RejectedException(int code) : Exception($"The record was refused with the code {code}.")
{
    public int Code { get; } = code;
}
