using Milena.Model;
using Milena.Replication;

namespace Milena.Broker.Producing;

/// <summary>Finds the records that a topic would reject for their content, and writes nothing. Thread-safe.</summary>
public sealed class ProduceDryRun(BrokerContext broker, IRecordSchemas schemas)
{
    private readonly SchemaRequirements _requirements = new(broker, schemas);
    private readonly LogSettingsSource _settings = new(broker.Metadata, broker.Configs);

    /// <param name="batches">Their timestamps are ignored.</param>
    /// <returns>For each batch, why it would be rejected; null if it would not.</returns>
    public async Task<string?[]> FindProblemsAsync(
        string topic, IReadOnlyList<byte[]> batches, CancellationToken cancellation)
    {
        var problems = FindProblems(topic, batches, out var needsSchemas);
        if (needsSchemas && await schemas.RefreshAsync(cancellation) is null)
        {
            return FindProblems(topic, batches, out _);
        }

        return problems;
    }

    private static string? FindProblem(byte[] batch, in BatchRules rules)
    {
        var validation = BatchValidator.Validate(batch, rules);
        validation.Replacement?.Dispose();
        return validation.RecordErrors is [var first, ..] ? first.Message : validation.Message;
    }

    private string?[] FindProblems(string topic, IReadOnlyList<byte[]> batches, out bool needsSchemas)
    {
        var settings = _settings.Of(topic);
        var schemaCheck = _requirements.CreateCheck(topic);
        var rules = settings.Rules(nowMs: 0) with
        {
            RecordCheck = settings.KeyIndex ? new IndexedKeyCheck(schemaCheck) : schemaCheck,
            // Records get their timestamps when they are sent.
            TimestampType = TimestampType.LogAppendTime,
        };
        string?[] problems = [.. batches.Select(batch => FindProblem(batch, rules))];
        needsSchemas = schemaCheck is { MayPassLater: true };
        return problems;
    }

    private sealed class IndexedKeyCheck(IRecordCheck? next) : IRecordCheck
    {
        public string? FindProblem(in RecordView record) =>
            KeyIndexes.CheckLimits(record.Key.Length) ?? next?.FindProblem(record);
    }
}
