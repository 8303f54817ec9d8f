namespace Milena.Broker.Producing;

/// <summary>Validates records against the schemas that they reference. Thread-safe.</summary>
public interface IRecordSchemas
{
    /// <summary>Checks a key or a value against the schemas in memory. Never waits.</summary>
    /// <param name="header">The value of the header that may name the schema; empty where there is none.</param>
    /// <param name="data">The key or the value.</param>
    /// <param name="mayPassLater">Whether the result may change after <see cref="RefreshAsync"/>.</param>
    /// <returns>An error message for the client, or null if the data is valid.</returns>
    string? FindProblem(
        SchemaRequirement demand, ReadOnlySpan<byte> header, ReadOnlySpan<byte> data, out bool mayPassLater);

    /// <summary>Whether a topic's records must pass <see cref="FindPlaintext"/>. Asked for each batch.</summary>
    bool ChecksEncryption(string topic) => false;

    /// <summary>Checks that a key or a value is encrypted as its subject demands. Never waits.</summary>
    /// <inheritdoc cref="FindProblem"/>
    string? FindPlaintext(
        string topic, bool isKey, ReadOnlySpan<byte> header, ReadOnlySpan<byte> data, out bool mayPassLater)
    {
        mayPassLater = false;
        return null;
    }

    /// <summary>Loads every schema that was registered before this call.</summary>
    /// <returns>Null, or why that is not possible now.</returns>
    Task<string?> RefreshAsync(CancellationToken cancellation);
}

/// <summary>A topic's schema validation settings for either its keys or its values.</summary>
/// <param name="OfKeys">True for the keys, false for the values.</param>
/// <param name="ChecksData">True to validate the payload against the schema; false to check only the schema id.</param>
public sealed record SchemaRequirement(string Topic, bool OfKeys, SubjectStrategy Strategy, bool ChecksData);

/// <summary>How a record's schema subject is derived. The members are named after Confluent's classes.</summary>
public enum SubjectStrategy
{
    /// <summary><c>topic-key</c> or <c>topic-value</c></summary>
    TopicNameStrategy,

    /// <summary>The full name of the record type.</summary>
    RecordNameStrategy,

    /// <summary>The topic, a dash, and the full name of the record type.</summary>
    TopicRecordNameStrategy,
}
