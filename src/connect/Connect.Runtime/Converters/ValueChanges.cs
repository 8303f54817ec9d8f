using System.Collections.Concurrent;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>A converter that must change some values to stay compatible with Kafka's or Confluent's.</summary>
internal interface IChangesValues
{
    /// <summary>The worker sets it before it starts the converter.</summary>
    ValueChanges? Changes { set; }
}

/// <summary>Reports the values that a task's converters change, once for each field and cause. Thread-safe.</summary>
internal sealed class ValueChanges(Action<string, string> reportDataLoss)
{
    // JSON may use data as names, so their number and length are limited.
    private const int MaxFieldsPerKind = 20;
    private const int MaxNameLength = 100;

    private readonly ConcurrentDictionary<string, HashSet<string>> _fieldsByKind = [];

    /// <summary>Whether the sink reads fields with <see cref="Struct.WithoutDefault"/>.</summary>
    public bool SinkKeepsNulls { get; init; }

    public static bool IsNullWithDefault(Struct row, Field field) =>
        field.Schema is { IsOptional: true, Default: not null } && row.WithoutDefault(field.Name) is null;

    public void ReportDefaultForNull(string field, string fix) =>
        ReportOnce("nulls", field, "Null becomes the field's default.", fix);

    public void ReportZeroForNull(string field) =>
        ReportOnce("nulls", field, "Null becomes 0 or empty.", "Give the converter optional.for.nullables=true.");

    public void ReportRoundedNumber(string field) =>
        ReportOnce("digits", field, "A number is rounded to a double.", "Send it as a string, or declare a decimal.");

    public void ReportNegativeNumber(string field) =>
        ReportOnce("sign", field, "An unsigned number from 2^63 on becomes negative.", "Send it as a string.");

    private void ReportOnce(string kind, string field, string effect, string fix)
    {
        var fields = _fieldsByKind.GetOrAdd(kind, _ => []);
        lock (fields)
        {
            if (fields.Count >= MaxFieldsPerKind || !fields.Add(field))
            {
                return;
            }
        }

        var name = string.Concat(field.EnumerateRunes().Take(MaxNameLength));
        reportDataLoss($"{kind} of {name}", $"{effect} {fix}");
    }
}
