using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Cli.Diagnostics;

/// <summary>Formats health states as short labels. Scripts match these labels, so they must not change.</summary>
internal static class HealthText
{
    public const string Unknown = "unknown";

    private const string Healthy = "ok";

    public static string OfBroker(HealthState state) =>
        state.Worst == SymptomKind.OutOfSync ? "out of sync" : FormatSymptom(state.Worst);

    public static string OfDirectory(HealthState state) =>
        state.Worst == SymptomKind.FailedDirectory ? nameof(ErrorCode.KafkaStorageError) : FormatSymptom(state.Worst);

    /// <summary>Formats a topic's health, with the number of partitions that have each symptom.</summary>
    public static string OfTopic(HealthState state)
    {
        if (state.Worst is null or SymptomKind.Unknown)
        {
            return FormatSymptom(state.Worst);
        }

        return string.Join(
            ", ", state.Symptoms.Select(symptom => $"{symptom.Partitions} {FormatSymptom(symptom.Kind)}"));
    }

    private static string FormatSymptom(SymptomKind? kind) => kind switch
    {
        null => Healthy,
        SymptomKind.Silent => "silent",
        SymptomKind.NoQuorum => "no quorum",
        SymptomKind.FailedDirectory => "failed directories",
        SymptomKind.NoLeader => "without leader",
        SymptomKind.DiskFull => "disk full",
        SymptomKind.Damaged => "damaged",
        SymptomKind.OutOfSync => "lack replicas",
        _ => Unknown,
    };
}
