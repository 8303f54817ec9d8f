using Milena.Operations.Records;

namespace Milena.Operations.Connectors;

/// <summary>A record that a sink has rejected. Properties are null if their error context header is missing.</summary>
/// <param name="Record">The record from the dead letter queue, without the error context headers.</param>
/// <param name="Target">The topic to which it can be sent again; null if there is none.</param>
public sealed record DeadLetter(ShownRecord Record, string? Target)
{
    public string? Connector { get; init; }

    public string? Cause { get; init; }

    /// <summary>The step that has failed, such as VALUE_CONVERTER.</summary>
    public string? Stage { get; init; }

    /// <summary>Where the sink has read the record.</summary>
    public (string Topic, string? Partition, string? Offset)? Origin { get; init; }

    /// <summary>Whether the letter was known to have been sent again when it was listed.</summary>
    public bool WasSent { get; init; }
}

/// <param name="Letters">The dead letters, newest first.</param>
/// <param name="Next">The offsets from which to read the next, older page; null on the last page.</param>
/// <param name="Unavailable">Partitions that do not respond.</param>
public sealed record DeadLetterPage(
    IReadOnlyList<DeadLetter> Letters, IReadOnlyDictionary<int, long>? Next, IReadOnlyList<int> Unavailable);
