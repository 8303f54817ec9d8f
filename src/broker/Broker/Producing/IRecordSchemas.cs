namespace Milena.Broker.Producing;

/// <summary>Validates records against the schemas that they reference. Thread-safe.</summary>
public interface IRecordSchemas
{
    /// <summary>Checks a key or a value against the schemas in memory. Never waits.</summary>
    /// <param name="header">The value of the header that may name the schema; empty where there is none.</param>
    /// <param name="data">The key or the value.</param>
    /// <param name="mayPassLater">Whether the result may change after <see cref="RefreshAsync"/>.</param>
    /// <returns>What is wrong with it, in a sentence for the client; null where nothing is.</returns>
    string? FindProblem(
        SchemaRequirement demand, ReadOnlySpan<byte> header, ReadOnlySpan<byte> data, out bool mayPassLater);

    /// <summary>Loads every schema that was registered before this call.</summary>
    /// <returns>Null, or why that is not possible now.</returns>
    Task<string?> RefreshAsync(CancellationToken cancellation);
}

/// <summary>What a topic demands of the keys, or of the values, of its records.</summary>
/// <param name="OfKeys">True for the keys, false for the values.</param>
/// <param name="ChecksData">True if the bytes must be valid for the schema, and not only name it.</param>
public sealed record SchemaRequirement(string Topic, bool OfKeys, SubjectStrategy Strategy, bool ChecksData);

/// <summary>Which subject must have the schema, by the name of Confluent's class.</summary>
public enum SubjectStrategy
{
    /// <summary><c>topic-key</c> or <c>topic-value</c></summary>
    TopicNameStrategy,

    /// <summary>The full name of the record type.</summary>
    RecordNameStrategy,

    /// <summary>The topic, a dash, and the full name of the record type.</summary>
    TopicRecordNameStrategy,
}
