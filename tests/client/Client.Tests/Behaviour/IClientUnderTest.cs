namespace Milena.Client.Tests.Behaviour;

/// <summary>A record as the tests of behaviour see it, whatever library carries it.</summary>
public sealed record TestRecord(
    string? Key,
    string? Value,
    int Partition = 0,
    long Offset = -1,
    string? Header = null,
    DateTimeOffset? Time = null);

/// <summary>A client library and its way to a cluster, for tests that hold all of them to the same behaviour.</summary>
public interface IClientUnderTest : IAsyncDisposable
{
    /// <param name="record">Its offset is not looked at.</param>
    /// <param name="keyed">Whether the key chooses the partition, as in the Java client.</param>
    /// <returns>Where it was written.</returns>
    /// <exception cref="RejectedException">It was refused.</exception>
    Task<(int Partition, long Offset)> SendAsync(string topic, TestRecord record, bool keyed = false);

    /// <summary>Reads a topic from its beginning, or from where the group is.</summary>
    /// <param name="group">Null for all partitions without a group.</param>
    IReaderUnderTest Read(string topic, string? group = null);
}

public interface IReaderUnderTest : IAsyncDisposable
{
    Task<TestRecord> NextAsync(CancellationToken cancellation);

    /// <summary>Commits behind all records that were read.</summary>
    Task CommitAsync();
}

/// <param name="code">Kafka's number of the error.</param>
public sealed class RejectedException(int code) : Exception($"The record was refused with the code {code}.")
{
    public int Code { get; } = code;
}
